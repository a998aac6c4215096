/** What a REST client sees right after a certified answer, before its block is in a ledger. */
import t, { type Test } from 'tap';
import { buildServer } from '../../api/rest/server.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyReceipt } from '../../ledger/verify/receipt.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { portOf } from '../support/orderer-port.ts';
import { TestCluster, type TestOrderer } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;

/**
 * Starts an orderer that has decided block 1 and gets its signatures only when a reader waits. So it
 * answers the client of block 2 with a ledger that has neither block.
 */
async function startWithLateSignatures(t: Test) {
  const cluster = new TestCluster(4);
  t.teardown(() => cluster.close());
  for (const self of [0, 1, 2, 3]) await cluster.start(self);
  const [other, orderer, ...others] = cluster.orderers as [
    TestOrderer,
    TestOrderer,
    ...TestOrderer[],
  ];
  const { channel } = orderer;
  const late: (() => void)[] = [];
  for (const { transport } of [other, ...others]) {
    const send = transport.send.bind(transport);
    transport.send = (to, kind, bytes) => {
      const isOfBlock1 = kind === frameKinds.blockSignature && bytes[0] === 1;
      if (!isOfBlock1) return send(to, kind, bytes);
      for (const peer of to === 'all' ? channel.config.consenters.keys() : [to]) {
        if (peer === channel.consensus.self) late.push(() => send(peer, kind, bytes));
        else if (transport.isConnected(peer)) send(peer, kind, bytes);
      }
      return true;
    };
  }
  const { onReader } = channel.deliver;
  channel.deliver.onReader = () => {
    onReader?.();
    for (const send of late.splice(0)) send();
    for (const { transport } of [other, ...others]) transport.flush();
  };
  await other.channel.admission.submit(cluster.list('first'), certified);
  await until(() => late.length >= 3 && channel.state.chain.height === 2);
  const logger = { error: (details: object) => t.fail('internal error', details) };
  const app = buildServer(portOf(orderer), { crypto: nodeCrypto, logger });
  t.teardown(() => app.close());
  return { cluster, app, store: orderer.store };
}

t.test('certified answer: its block and receipt can be read at once', async (t) => {
  const { cluster, app, store } = await startWithLateSignatures(t);
  const answer = await app.inject({
    method: 'POST',
    url: '/v1/transactions?wait=certified',
    headers: { 'content-type': 'text/plain' },
    payload: 'second',
  });
  const { id, status, block } = answer.json();
  t.same([status, answer.headers['verbatim-height'], store.height], ['certified', '3', 1]);
  const paths = [`transactions/${id}`, `transactions/${id}/receipt`, 'blocks/latest', 'chain'];
  const [transaction, receipt, latest, chain] = await Promise.all(
    paths.map(async (path) => (await app.inject(`/v1/${path}`)).json()),
  );
  t.same(transaction, { id, status, block });
  t.match(verifyReceipt(nodeCrypto, receipt, cluster.genesisBlock), { ok: true });
  t.match(latest, { number: '2' });
  t.match(chain, { height: '3', tip: block.hash });
});

t.test('certified answer: a read at another orderer asks for its block', async (t) => {
  const { app, store } = await startWithLateSignatures(t);
  t.equal(store.height, 1);
  t.match((await app.inject('/v1/blocks/latest')).json(), { number: '1' });
});

for (const repeated of ['envelope', 'key']) {
  t.test(`certified answer: a repeat of its ${repeated} needs no timeout`, async (t) => {
    const { cluster, app, store } = await startWithLateSignatures(t);
    const payload = Buffer.from(cluster.envelope('second'));
    const headers =
      repeated === 'key'
        ? { 'content-type': 'text/plain', 'idempotency-key': 'key' }
        : { 'content-type': 'application/octet-stream' };
    const post = async (query: string) => {
      const request = { headers, payload: repeated === 'key' ? 'second' : payload };
      const url = `/v1/transactions?${query}`;
      return (await app.inject({ method: 'POST', url, ...request })).json();
    };
    const first = await post('wait=certified');
    t.same([first.status, store.height], ['certified', 1]);
    t.same(await post('timeout=0'), { ...first, duplicate: true });
  });
}
