/** A client that has tried for hours still reaches an orderer that comes back. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import type { Fetch } from '../../client/transport/fetch.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { VirtualTime } from './search/virtual-time.ts';

const outageMs = 3 * 3_600_000;
const event = 'event: block\ndata: {"number":"0"}\n\n';

for (const [name, call] of Object.entries({
  request: (client: Client) => client.block(0),
  stream: async (client: Client) =>
    (await client.blocks({ from: 0, retryMs: Infinity }).next()).value,
}))
  t.test(`long outage: a ${name} gives each attempt a time that a timer can hold`, async (t) => {
    const time = new VirtualTime(new SeededRandom(1n, 'nonces'));
    t.teardown(() => time.close());
    const fetch: Fetch = async (_, { headers, signal }) => {
      await time.sleep(time.nowMs < outageMs ? 2 * outageMs : 20, signal);
      const body = name === 'stream' ? event : '{"number":"0"}';
      return new Response(body, { headers: { 'content-type': headers!['accept']! } });
    };
    const client = new Client({ orderers: ['http://a', 'http://b'], fetch, retryMs: Infinity });
    t.match(await time.run(call(client), outageMs + 130_000), { value: { number: '0' } });
  });
