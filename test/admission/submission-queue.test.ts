import t from 'tap';
import { encodeList } from '../../ledger/envelope.ts';
import { SubmissionQueue } from '../../orderer/admission/submission-queue.ts';
import type { SignatureVerifier } from '../../orderer/verification/signature-verifier-pool.ts';
import { createAdmission, envelope } from '../support/admission.ts';

const admitted = { wait: 'admitted', timeoutMs: 1000 } as const;
const certified = { wait: 'certified', timeoutMs: 60_000 } as const;
const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** The number of envelopes in each pass of admission. A list that cannot be split has −1. */
async function envelopesByPass(lists: readonly Uint8Array[]): Promise<number[]> {
  const passes: number[] = [];
  const queue = new SubmissionQueue((submissions) => {
    passes.push(submissions.reduce((sum, { count }) => sum + count, 0));
    for (const { resolve } of submissions) resolve(undefined);
  });
  await Promise.all(lists.map((list) => queue.submit(list, admitted)));
  return passes;
}

const listOf = (size: number): Uint8Array => encodeList(Array(size).fill(Uint8Array.of(1)));
const envelopesByTurn = (sizes: readonly number[]) => envelopesByPass(sizes.map(listOf));

t.test('submission queue: each large list gets a turn of its own', async (t) => {
  t.strictSame(await envelopesByTurn([500, 500, 10_000, 500]), [500, 500, 10_000, 500]);
});

t.test('submission queue: small lists are admitted together', async (t) => {
  t.strictSame(await envelopesByTurn(Array(1_200).fill(1)), [500, 500, 200]);
});

t.test('submission queue: lists that cannot be split make no room for others', async (t) => {
  const lists = [...Array(600).fill(Uint8Array.of(200, 1)), ...Array(1_100).fill(listOf(1))];
  t.strictSame(await envelopesByPass(lists), [...Array(600).fill(-1), 500, 500, 100]);
});

t.test('submission queue: counts the waiting envelopes and bytes', async (t) => {
  const { admission } = createAdmission();
  const { queue } = admission;
  const lists = [encodeList([envelope('1'), envelope('2')]), encodeList([envelope('3')])];
  const results = Promise.all(lists.map((list) => queue.submit(list, admitted)));
  t.match(queue, { envelopes: 3, bytes: Buffer.concat(lists).length });
  await results;
  t.match(queue, { envelopes: 0, bytes: 0 });
});

t.test('submission queue: each client gets the results of its own list', async (t) => {
  const chain = [envelope('ordered')];
  const { admission } = createAdmission({}, chain);
  const { queue } = admission;
  const lists = [
    encodeList([envelope('1'), Buffer.from('not an envelope')]),
    Uint8Array.of(200, 1),
    new Uint8Array(0),
    encodeList([envelope('ordered'), envelope('1')]),
    encodeList([envelope('2', 'data', 'elsewhere')]),
    encodeList([envelope('3')]),
  ];
  const results = await Promise.all(lists.map((list) => queue.submit(list, admitted)));
  const [mixed, malformed, empty, duplicates, foreign, good] = results;
  t.match([mixed?.count, mixed?.rejectedCount, mixed?.admittedCount], [2, 1, 1]);
  t.match(mixed?.item(0), { kind: 'admitted', duplicate: false });
  t.match(mixed?.item(1), { kind: 'rejected', code: 'bad-envelope' });
  t.equal(malformed, undefined, 'a list that cannot be split does not affect the next one');
  t.equal(empty?.count, 0);
  t.match(duplicates?.item(0), { kind: 'admitted', duplicate: true, place: { block: 1 } });
  t.match(duplicates?.item(1), { kind: 'admitted', duplicate: true });
  t.match(foreign?.rejections(), { length: 1, 0: [0, { code: 'no-such-channel' }] });
  t.match(good?.item(0), { kind: 'admitted', duplicate: false });
  t.strictSame([good?.rejectedCount, good?.admittedCount], [0, 1]);
});

t.test('submission queue: a client waits for the batches with its envelopes only', async (t) => {
  const { admission, pool, seal } = createAdmission({ batch: 2 });
  const { queue } = admission;
  const lists = ['1', '2', '3'].map((nonce) => encodeList([envelope(nonce)]));
  const answered: number[] = [];
  const results = lists.map(async (list, index) => {
    const result = await queue.submit(list, certified);
    answered.push(index);
    return result;
  });
  const ended = queue.submit(encodeList([envelope('4')]), { ...certified, timeoutMs: 0 });
  t.match(await ended, { isComplete: false });
  t.equal(admission.waiters, 3);
  seal();
  const [first, second] = pool.sealedBatches;
  first?.advanceTo('certified');
  await Promise.all(results.slice(0, 2));
  t.strictSame(answered, [0, 1]);
  second?.advanceTo('certified');
  t.match(await Promise.all(results), [{ isComplete: true }, { isComplete: true }, {}]);
  t.equal(admission.waiters, 0);
});

t.test('submission queue: lists of later turns do not change those being verified', async (t) => {
  const verified: (() => void)[] = [];
  const signatureVerifiers: SignatureVerifier = {
    verify: (_source, list) =>
      new Promise((resolve) => {
        const count = Buffer.from(list).toString('latin1').split('signature').length - 1;
        verified.push(() => resolve(new Uint8Array(count).fill(1)));
      }),
  };
  const { admission, pool } = createAdmission({ signatureVerifiers, batch: 10 });
  const { queue } = admission;
  const submit = (nonces: readonly string[]) =>
    nonces.map((nonce) => queue.submit(encodeList([envelope(nonce)]), admitted));
  const results = submit(['1', '2']);
  await nextTurn();
  results.push(...submit(['3', '4', '5']));
  await nextTurn();
  t.equal(verified.length, 2);
  for (const end of verified.reverse()) end();
  for (const result of await Promise.all(results)) t.match(result?.item(0), { duplicate: false });
  t.equal(pool.openBatch.count, 5);
});

t.test('submission queue: an error of admission reaches every client', async (t) => {
  const closedReason = () => {
    throw new Error('defect');
  };
  const { queue } = createAdmission({ closedReason }).admission;
  const lists = ['1', '2'].map((nonce) => encodeList([envelope(nonce)]));
  for (const result of lists.map((list) => queue.submit(list, admitted)))
    await t.rejects(result, { message: 'defect' });
});
