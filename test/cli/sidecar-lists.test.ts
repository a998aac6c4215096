/** What the sidecar judges before it sends a list, and what that costs. */
import t, { type Test } from 'tap';
import { writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { mockNetwork } from '../client/mock-network.ts';
import type { FakeOptions } from '../support/fake-port.ts';
import { until } from '../support/until.ts';
import { startTestSidecar } from './test-sidecar.ts';

async function start(t: Test, options: FakeOptions = {}) {
  const network = await mockNetwork(t, options);
  const { correct, clientOf, trust } = network;
  const orderers = [correct, correct, correct, correct];
  const client = clientOf(orderers);
  const { signer } = generateSigner('ed25519');
  const identity = { msp: 'ShopMSP', certificate: signer.publicKeyPem, signer };
  const sign = createEnvelopeSigner({ channel: 'main', identity });
  const sidecar = await startTestSidecar(t, [network.url], trust.genesis, {
    getClient: () => client,
    sign,
  });
  /** Each event is its own key, unless it has a suffix after a slash. */
  async function post(events: readonly string[], query = '') {
    const body = events.map((text) => JSON.stringify({ id: text.split('/')[0], text })).join('\n');
    const init = { method: 'POST', headers: { 'content-type': 'application/x-ndjson' }, body };
    const response = await fetch(`${sidecar.url}/v1/transactions?keyField=id&${query}`, init);
    const { code, index } = JSON.parse(await response.text());
    return code === undefined ? [response.status] : [response.status, code, index];
  }
  return { ...network, orderers, signer, sign, post };
}

t.test('sidecar lists: of two that disagree and come at once, only one is sent', async (t) => {
  const { orderers, at, correct, requests, post } = await start(t);
  const held = Promise.withResolvers<void>();
  orderers.fill(at(/^POST/, (...request) => held.promise.then(() => correct(...request))));
  const countPosts = () => requests.filter(({ line }) => line.includes('?wait=')).length;
  const first = post(['a', 'b']);
  await until(() => countPosts() > 0);
  orderers.fill(correct);
  t.strictSame(await post(['c', 'a/other']), [503, 'key-in-use', 1]);
  held.resolve();
  t.strictSame(await first, [200]);
  t.strictSame(await post(['c', 'a/other']), [409, 'idempotency-conflict', 1]);
});

const manyEvents = Array.from({ length: 250 }, (_, row) => `${row}`);

t.test('sidecar lists: a repeat signs only its new events', async (t) => {
  const { signer, post } = await start(t, { proofs: true });
  t.strictSame(await post(manyEvents), [200]);
  const signed = t.capture(signer, 'sign', signer.sign);
  t.strictSame(await post([...manyEvents, 'new']), [200]);
  t.equal(signed.calls.filter(({ args }) => Buffer.from(args[0]).includes('"id"')).length, 1);
});

t.test('sidecar lists: the search for repeats ends with the first conflict', async (t) => {
  const { requests, post } = await start(t, { proofs: true });
  t.strictSame(await post(manyEvents), [200]);
  requests.length = 0;
  t.strictSame(await post(manyEvents.with(7, '7/other')), [409, 'idempotency-conflict', 7]);
  const searches = requests.map(({ line }) => line).filter((line) => line.includes('/proofs?'));
  t.equal(new Set(searches).size, 1);
});

t.test('sidecar lists: a forged transaction with the same key and data is no repeat', async (t) => {
  const { main, sign, post } = await start(t, { proofs: true, verifiesSignatures: false });
  const envelope = sign(toUtf8('{"id":"b","text":"b"}'), writerNonceOf(nodeCrypto.sha256, 'b'));
  main.extend(envelope.with(-9, envelope.at(-9)! ^ 1));
  t.strictSame(await post(['a', 'c']), [200]);
  t.strictSame(await post(['a', 'd', 'b', 'c']), [409, 'idempotency-conflict', 2]);
});
