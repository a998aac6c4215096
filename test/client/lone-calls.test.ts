/** A lone call gets its confirmation with its only request, and verifies it like any other. */
import t from 'tap';
import { toBase64 } from '../../base/text.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { encodeBatch, parseBatch } from '../../proofs/proof-batch.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { mockNetwork, type Orderer } from './mock-network.ts';

const writer = new Writer();
/** Surveys are left out, because their number depends on the time. */
const notSurvey = /^(?!.*claim)/;

t.test('lone write: takes one request, with its block or its proof', async (t) => {
  const { clientOf, correct, takeAsked, policy } = await mockNetwork(t, { proofs: true });
  const client = clientOf([correct, correct, correct, correct]);
  t.match(await client.submit(writer.envelope('a')), {
    status: 'certified',
    block: { number: '1' },
  });
  t.strictSame(takeAsked(notSurvey), [1]);
  const { proof } = await client.submitAndProve({ signer: writer.signer, data: 'b' });
  t.match(verifyProof(nodeCrypto, proof!, policy), { ok: true, block: 2 });
  t.strictSame(takeAsked(notSurvey), [1]);
  t.match(await client.submit(writer.envelope('c'.repeat(100_000))), { status: 'certified' });
  t.strictSame(takeAsked(notSurvey), [1, 1], 'a large block is not attached');
});

t.test('lone write: the attached block of another transaction confirms nothing', async (t) => {
  const { main, clientOf, correct, at } = await mockNetwork(t);
  main.extend(writer.envelope('earlier'));
  const envelope = writer.envelope('dropped');
  const claim = {
    id: transactionIdOf(envelope),
    status: 'certified',
    block: { number: '1', index: 0 },
  };
  const attached = { block: toBase64(main.storedBlocks[1]!) };
  const liar = at(/^POST/, () => Response.json({ ...claim, attached }));
  const result = await clientOf([liar, correct, correct, correct]).submit(envelope);
  t.match(result, { status: 'certified', block: { number: '2' } });
  t.notOk('attached' in result);
});

t.test('lone look-up: the header comes with the proof, and a false one is rejected', async (t) => {
  const { main, clientOf, correct, at, takeAsked } = await mockNetwork(t, { proofs: true });
  const envelopes = [...'abc'].map((text) => writer.envelope(text));
  for (const envelope of envelopes) main.extend(envelope);
  const ids = envelopes.map(transactionIdOf);
  const orderers = [correct, correct, correct, correct];
  const client = clientOf(orderers);
  await client.transaction(ids[0]!);
  t.strictSame(takeAsked(notSurvey), [1, 1]);
  t.match(await client.transaction(ids[1]!), { block: { number: '2' } });
  t.strictSame(takeAsked(notSurvey), [1]);

  const falsify: Orderer = async (url, init) => {
    const response = await correct(url, init);
    const batch = parseBatch(await response.bytes(), 1);
    const headers = JSON.stringify([{ ...JSON.parse(batch.headers)[0], hash: 'a'.repeat(64) }]);
    return new Response(encodeBatch({ ...batch, headers }), {
      headers: { 'content-type': 'application/octet-stream' },
    });
  };
  orderers[0] = at(/headers=true/, falsify);
  const { block } = await client.transaction(ids[2]!);
  t.strictSame(takeAsked(notSurvey), [1, 2]);
  t.equal(block!.hash, (await client.header(3)).hash);
});
