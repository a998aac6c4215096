/** A client that has tried for hours still reaches an orderer that comes back. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import type { Fetch } from '../../client/transport/fetch.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { sourceOf } from './chain-sources.ts';
import { ModelChain } from './search/model-chain.ts';
import { VirtualTime } from './search/virtual-time.ts';

const outageMs = 3 * 3_600_000;
const chain = new TwinChain();
const trust = { crypto: nodeCrypto, genesis: chain.genesis };

async function answer({ hostname, pathname, searchParams }: URL) {
  if (pathname.endsWith('/blocks/0')) return chain.genesis;
  if (pathname.endsWith('/stream'))
    return `event: block\ndata: ${JSON.stringify(new ModelChain(chain.blocks).blockJson(0, 'full'))}\n\n`;
  const source = sourceOf(chain, hostname === 'a' ? 1 : 2);
  return JSON.stringify(
    await source.claim(searchParams.get('nonce')!, new AbortController().signal),
  );
}

for (const [name, call] of Object.entries({
  request: (client: Client) => client.block(0),
  stream: async (client: Client) =>
    (await client.blocks({ from: 0, retryMs: Infinity }).next()).value,
}))
  t.test(`long outage: a ${name} gives each attempt a time that a timer can hold`, async (t) => {
    const time = new VirtualTime(new SeededRandom(1n, 'nonces'));
    t.teardown(() => time.close());
    let startMs = 0;
    const fetch: Fetch = async (url, { headers, signal }) => {
      await time.sleep(time.nowMs < startMs + outageMs ? 2 * outageMs : 20, signal);
      const body = await answer(new URL(url));
      return new Response(body, { headers: { 'content-type': headers!['accept']! } });
    };
    for (const options of [{ trust }, {}]) {
      startMs = time.nowMs;
      const orderers = ['http://a', 'http://b'];
      const client = new Client({ orderers, fetch, retryMs: Infinity, ...options });
      t.match(await time.run(call(client), outageMs + 130_000), { value: { number: '0' } });
    }
  });
