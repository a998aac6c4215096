import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import type { TransactionStage } from '../../api/formats/json-types.ts';
import { ClientSignal } from '../../api/http/client-signal.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { computeEnvelopeId, encodeList } from '../../ledger/envelope.ts';
import { type ChainLookup, findConflicts } from '../../orderer/admission/chain-lookup.ts';
import type { PendingBatch } from '../../orderer/admission/pending-batch.ts';
import { createAdmission, envelope } from '../support/admission.ts';

const { sha256 } = referenceBulk;
const encoder = new TextEncoder();
const admitted = { wait: 'admitted', timeoutMs: 1000 } as const;

t.test(
  'admission: invalid envelopes of a list are rejected, valid ones are admitted',
  async (t) => {
    const { admission, pool } = createAdmission();
    const list = encodeList([
      envelope('1'),
      encoder.encode('not an envelope'),
      envelope('2', 'data', 'elsewhere'),
      envelope('3', 'x'.repeat(2000)),
      envelope('4', 'data', 'main', 2),
      envelope('5'),
    ]);
    const result = await admission.submit(list, admitted);
    t.equal(result?.admittedCount, 2);
    t.strictSame(
      Array.from({ length: 6 }, (_, row) => result?.item(row)).map((item) =>
        item?.kind === 'rejected' ? item.code : item?.status,
      ),
      ['admitted', 'bad-envelope', 'no-such-channel', 'too-large', 'wrong-type', 'admitted'],
    );
    t.equal(pool.openBatch.count, 2);
    const [first, second] = [envelope('1'), envelope('5')];
    t.strictSame(Buffer.from(pool.unsealedBatch().envelopes), Buffer.concat([first, second]));
  },
);

t.test('chain lookup: each block is read once, whatever the order of a list', async (t) => {
  const read: number[] = [];
  const chain: Partial<ChainLookup> = {
    envelopes: async (block) => {
      read.push(block);
      return [Buffer.from('same')];
    },
  };
  const list = encodeList(Array.from({ length: 6 }, () => Buffer.from('same')));
  const places = [0, 1, 2, 3, 4, 5].map(
    (row) => [row, { block: 7 - (row % 2), index: 0 }] as const,
  );
  t.strictSame(await findConflicts(chain as ChainLookup, list, places, 0), []);
  t.strictSame(read, [6, 7]);
});

t.test('admission: the number of configs validated per list is limited', async (t) => {
  const { admission } = createAdmission({ config: 'good' });
  const configs = [1, 2, 3, 4, 5, 6].map((n) => envelope(String(n), 'bad', 'main', 1));
  const result = await admission.submit(encodeList(configs), admitted);
  const codes = configs.map((_, row) => (result!.item(row) as { code: string }).code);
  t.strictSame(codes, [...Array(4).fill('config-invalid'), 'pool-full', 'pool-full']);
});

t.test('admission: a valid config gets a batch of its own', async (t) => {
  const { admission, pool } = createAdmission({ config: 'good' });
  const list = encodeList([
    envelope('1'),
    envelope('2', 'good', 'main', 1),
    envelope('3', 'bad', 'main', 1),
    envelope('4'),
  ]);
  const result = await admission.submit(list, admitted);
  t.match(result?.item(2), { kind: 'rejected', code: 'config-invalid', why: 'malformed' });
  t.equal(result?.admittedCount, 3);
  t.strictSame(
    pool.sealedBatches.map(({ count }) => count),
    [1, 1],
  );
  t.equal(pool.openBatch.count, 1);
});

t.test('admission: bytes that cannot be split into envelopes have no result', async (t) => {
  const { admission, pool } = createAdmission();
  t.equal(await admission.submit(Uint8Array.of(9, 1), admitted), undefined);
  t.equal(pool.openBatch.count, 0);
});

t.test(
  'admission: an envelope that is pending is a duplicate; another one with its ID conflicts',
  async (t) => {
    const { admission, pool, seal } = createAdmission();
    for (const round of ['in the open batch', 'in a sealed one']) {
      const list = encodeList([envelope('1'), envelope('1', 'other'), envelope(round)]);
      const result = await admission.submit(list, admitted);
      t.match(result?.item(0), { kind: 'admitted' });
      t.match(result?.item(1), { kind: 'rejected', code: 'identity-conflict' });
      t.match(result?.item(2), { kind: 'admitted', duplicate: false });
      if (round === 'in the open batch') seal();
      else t.match(result?.item(0), { duplicate: true });
    }
    t.equal(pool.pendingEnvelopeIds.size, 3);
  },
);

t.test('admission: an envelope that is in the chain is not ordered again', async (t) => {
  const chain = [envelope('1'), envelope('2')];
  const { admission, pool } = createAdmission({}, chain);
  const list = encodeList([envelope('2'), envelope('1', 'other'), envelope('3')]);
  const result = await admission.submit(list, admitted);
  const second = { block: 2, index: 0 };
  t.match(result?.item(0), { duplicate: true, status: 'certified', place: second });
  const first = { block: 1, index: 0 };
  t.match(result?.item(1), { kind: 'rejected', code: 'identity-conflict', place: first });
  t.equal(pool.openBatch.count, 1);
});

t.test(
  'admission: a full pool rejects the rest of a list and keeps the admitted part',
  async (t) => {
    const size = envelope('1').length;
    const { admission, pool } = createAdmission({ pool: 5 * size });
    const list = encodeList(['1', '2', '3', '4', '5', '6', '7'].map((nonce) => envelope(nonce)));
    const result = await admission.submit(list, admitted);
    t.equal(result?.admittedCount, 5);
    t.match(result?.item(6), { kind: 'rejected', code: 'pool-full' });
    t.equal(pool.pendingEnvelopeIds.size, 5);
    t.equal(pool.bytes, 5 * size);
  },
);

t.test('envelope pool: its limit follows the number of batches certified in time', async (t) => {
  const { admission, pool, seal, time } = createAdmission({ batch: 1 });
  let nonce = 0;
  const fill = async (): Promise<number> => {
    while (!pool.isFull()) await admission.submit(encodeList([envelope(`${nonce++}`)]), admitted);
    return pool.envelopes;
  };
  const certifyAll = (afterMs: number): void => {
    seal();
    time.ms += afterMs;
    for (const pending of pool.sealedBatches) pool.release(pending);
  };
  t.equal(await fill(), 16);
  certifyAll(499);
  const more = await fill();
  t.ok(more > 16);
  certifyAll(500);
  t.equal(await fill(), 16, 'the limit never falls below 16 batches');
});

t.test(
  'admission: a waiting client gets its result when the batch is decided, or after the time-out',
  async (t) => {
    const { admission, pool, seal, window } = createAdmission();
    const waiting = admission.submit(encodeList([envelope('1')]), {
      wait: 'decided',
      timeoutMs: 60_000,
    });
    await Promise.resolve();
    t.equal(admission.waiters, 1);
    const pending = pool.openBatch;
    seal();
    window.add(computeEnvelopeId(sha256, envelope('1')), 0, 1, 7, 3);
    pending.advanceTo('decided');
    const result = await waiting;
    t.equal(result?.isComplete, true);
    t.match(result?.item(0), { status: 'decided', place: { block: 7, index: 3 } });
    const late = await admission.submit(encodeList([envelope('2')]), {
      wait: 'certified',
      timeoutMs: 1,
    });
    t.equal(late?.isComplete, false);
    t.match(late?.item(0), { status: 'admitted' });
    const controller = new AbortController();
    const aborted = admission.submit(encodeList([envelope('3')]), {
      wait: 'certified',
      timeoutMs: 60_000,
      signal: controller.signal,
    });
    await Promise.resolve();
    controller.abort();
    t.equal((await aborted)?.isComplete, false, 'an aborted request does not wait');
    t.equal(admission.waiters, 0);
  },
);

t.test('admission: a duplicate is found after its block has left the window', async (t) => {
  const chain: Uint8Array[] = [];
  const { admission, pool } = createAdmission({}, chain);
  const list = encodeList([envelope('1'), envelope('2')]);
  const submitted = admission.submit(list, { wait: 'certified', timeoutMs: 60_000 });
  chain.push(envelope('1'), envelope('2', 'other data'));
  pool.openBatch.hasDuplicates = true;
  pool.openBatch.advanceTo('certified');
  const result = await submitted;
  t.match(result?.item(0), { status: 'certified', place: { block: 1, index: 0 } });
  t.match(result?.item(1), { code: 'identity-conflict', place: { block: 2, index: 0 } });
});

t.test(
  'admission: the next config judges what was being looked up when an epoch ended',
  async (t) => {
    const chain = [envelope('old')];
    const { admission } = createAdmission({}, chain);
    // The rows after a possible duplicate wait for the ledger, too.
    const nonces = ['old', 'a', 'b', 'forged', 'c'];
    const envelopes = nonces.map((nonce) => envelope(nonce)).toSpliced(2, 0, Uint8Array.of(1));
    const submitted = admission.submit(encodeList(envelopes), {
      wait: 'certified',
      timeoutMs: 60_000,
    });
    admission.pause();
    const signatureVerifiers = { verify: () => Uint8Array.of(1, 1, 0, 1) };
    const next = createAdmission({ signatureVerifiers }, chain);
    admission.resume(next.dependencies);
    await setImmediate();
    t.match(next.pool.openBatch, { count: 3, isCertificateAwaited: true });
    t.equal(admission.waiters, 1);
    next.pool.openBatch.advanceTo('certified');
    const result = (await submitted)!;
    t.match(
      envelopes.map((_, row) => result.item(row)),
      [
        { duplicate: true, place: { block: 1 } },
        { kind: 'admitted', duplicate: false },
        { code: 'bad-envelope' },
        { kind: 'admitted', duplicate: false },
        { code: 'bad-signature' },
        { kind: 'admitted', duplicate: false },
      ],
    );
    const runs = result.runs.map(({ from, to }) => [from, to]);
    t.strictSame(runs, [
      [1, 2],
      [3, 4],
      [5, 6],
    ]);
  },
);

t.test('admission: an unverified signature is not reported as bad', async (t) => {
  let isFull = true;
  const { admission } = createAdmission({
    signatureVerifiers: { verify: async () => Uint8Array.of(1) },
    closedReason: () => (isFull ? 'pool-full' : undefined),
  });
  const result = admission.submit(encodeList([envelope('1')]), admitted);
  // There is room again before the result is returned.
  isFull = false;
  t.match((await result)?.item(0), { kind: 'rejected', code: 'pool-full' });
});

t.test(
  'admission: envelopes that wait for verification or the next epoch are counted',
  async (t) => {
    let resolveVerdicts = (_verdicts: Uint8Array): void => {};
    const verdicts = new Promise<Uint8Array>((resolve) => {
      resolveVerdicts = resolve;
    });
    const { admission } = createAdmission({ signatureVerifiers: { verify: () => verdicts } });
    const list = encodeList([envelope('1'), envelope('2')]);
    const result = admission.submit(list, admitted);
    t.same(admission.incoming, { envelopes: 2, bytes: list.length }, 'waiting for verification');
    resolveVerdicts(Uint8Array.of(1, 1));
    t.match(await result, { count: 2 });
    t.same(admission.incoming, { envelopes: 0, bytes: 0 });

    admission.pause();
    void admission.submit(list, admitted);
    t.same(admission.incoming, { envelopes: 2, bytes: list.length }, 'waiting for the next epoch');
  },
);

t.test('admission: lists that wait for verification together are scanned once', async (t) => {
  const verdicts = [Uint8Array.of(1, 0, 1), Uint8Array.of(1)];
  const signatureVerifiers = { verify: async () => verdicts.shift()! };
  const { admission, dependencies, pool } = createAdmission({ signatureVerifiers });
  const { scanner } = dependencies;
  const scans = t.capture(scanner, 'scanList', scanner.scanList);
  const lists = [[envelope('a'), Uint8Array.of(1), envelope('bb')], [envelope('ccc')]];
  const [first] = await Promise.all(
    lists.map((list) => admission.submit(encodeList(list), admitted)),
  );
  t.equal(scans().length, 2);
  t.match(first!.item(1), { code: 'bad-envelope' });
  const ordered = ['a', 'bb', 'ccc'].map((nonce) => envelope(nonce));
  t.same(pool.encodeEnvelopes(pool.openBatch), encodeList(ordered));
  t.same(
    Buffer.from(pool.unsealedBatch().envelopeIds.subarray(0, 3 * 32)),
    Buffer.concat(ordered.map((bytes) => computeEnvelopeId(dependencies.sha256, bytes))),
  );
});

t.test('admission: a batch knows before it is sealed if its certificate is awaited', async (t) => {
  const { admission, pool } = createAdmission({ batch: 2 });
  const awaited = (pending: PendingBatch) => pending.isCertificateAwaited;
  const atSealing: boolean[] = [];
  const markSealed = pool.markSealed.bind(pool);
  pool.markSealed = (batch) => {
    atSealing.push(awaited(pool.openBatch));
    return markSealed(batch);
  };
  const submit = (wait: TransactionStage, ...nonces: string[]) =>
    admission.submit(encodeList(nonces.map((nonce) => envelope(nonce))), { wait, timeoutMs: 0 });
  await submit('decided', '1', '2');
  await submit('certified', '3', '4', '5');
  t.strictSame(atSealing, [false, true]);
  await submit('certified', '1');
  t.strictSame(pool.uncertifiedBatches.map(awaited), [true, true, true]);
});

t.test('admission: a batch keeps nothing of the clients that have given up', async (t) => {
  const { admission, pool } = createAdmission();
  const signal = new ClientSignal();
  const removeListener = t.capture(signal, 'removeEventListener', signal.removeEventListener);
  const options = { wait: 'certified', timeoutMs: 0, signal } as const;
  t.match(await admission.submit(encodeList([envelope('1')]), options), { isComplete: false });
  pool.openBatch.advanceTo('certified');
  t.equal(removeListener().length, 1, 'the wait has ended once');
});

t.test('admission: verdicts of the calling thread are used at once', async (t) => {
  const signatureVerifiers = { verify: () => Uint8Array.of(0, 1) };
  const { admission, pool } = createAdmission({ signatureVerifiers });
  const result = admission.submit(encodeList([envelope('1'), envelope('2')]), admitted);
  t.equal(pool.openBatch.count, 1);
  t.match((await result)?.item(0), { kind: 'rejected', code: 'bad-signature' });
});
