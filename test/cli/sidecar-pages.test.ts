/** What a page of transactions costs at the sidecar. */
import t from 'tap';
import { mockNetwork } from '../client/mock-network.ts';
import { Writer } from '../support/fake-port.ts';
import { startTestSidecar } from './test-sidecar.ts';

t.test('sidecar pages: one takes few requests, and few blocks beyond its end', async (t) => {
  const { main, url, trust, correct, clientOf, requests } = await mockNetwork(t);
  const writer = new Writer();
  for (let block = 0; block < 140; block++) main.extend(writer.envelope('a'), writer.envelope('b'));
  const client = clientOf([correct, correct, correct, correct]);
  const options = { getClient: () => client, sign: undefined };
  const sidecar = await startTestSidecar(t, [url], trust.genesis, options);
  for (const range of ['from=1', 'from=140&order=desc']) {
    requests.length = 0;
    const response = await fetch(`${sidecar.url}/v1/transactions?${range}&limit=130`);
    t.equal(JSON.parse(await response.text()).length, 130);
    t.match(response.headers.get('link'), /rel="next"/);
    const counts = requests.flatMap(({ line }) => /stored\?.*limit=(\d+)/.exec(line)?.[1] ?? []);
    t.ok([2, 3].includes(counts.length), range);
    t.ok(counts.reduce((sum, count) => sum + Number(count), 0) < 85, range);
  }
});
