/** When the payload stage reports a batch as ready, and how it gets missing ones. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { encodeEnvelope, encodePayload, headerTypes } from '../../ledger/envelope.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';

import { createBatch, createReplica } from './replica.ts';

t.test(
  'payload: a batch is ready when f+1 replicas vouch, its origin included (M18)',
  async (t) => {
    const { payload, ready } = createReplica();
    const { record, digest, attestation } = createBatch();
    t.ok(payload.receiver.onPush(3, record));
    t.strictSame(ready, [], 'the origin alone is not enough');
    payload.onAttestation(0, attestation);
    t.strictSame(ready, [digest]);
  },
);

t.test(
  'payload: a batch with a corrupted signature is not accepted from one sender, though attested',
  async (t) => {
    const { payload } = createReplica();
    const { batch, digest, attestation } = createBatch();
    payload.onAttestation(0, attestation);
    for (let tick = 0; tick < 5; tick++) payload.tick();
    t.ok(payload.onFrame(2, frameKinds.payloadResponse, batch.bytes));
    t.equal(payload.get(digest), undefined);
  },
);

t.test('payload: an own batch is ready when it is attested, proposed or overdue', async (t) => {
  const { payload, ready } = createReplica();
  const publish = (number: number) => {
    const own = createBatch({ origin: 1, number });
    payload.publish(own.batch);
    return own;
  };
  const [attested, proposed, overdue] = [publish(1), publish(2), publish(3)];
  for (let tick = 0; tick < 499; tick++) payload.tick();
  t.strictSame(ready, []);
  for (const replica of [2, 3]) payload.onAttestation(replica, attested.attestation);
  payload.fetch([proposed.batch.reference], [0], false);
  t.strictSame(ready, [attested.digest, proposed.digest]);
  payload.tick();
  t.strictSame(ready.slice(2), [overdue.digest]);
});

t.test('payload: an own batch leaves at once, unless it waits for its proposal', async (t) => {
  const [backup, primary] = [createReplica(), createReplica({ primary: 1 })];
  for (const { payload } of [backup, primary]) payload.publish(createBatch({ origin: 1 }).batch);
  t.strictSame(backup.steps, ['broadcast', 'flush', 'journal']);
  t.strictSame(primary.steps, ['broadcast', 'journal']);
});

t.test('payload: a lone envelope of the primary overtakes none of its batches', async (t) => {
  const { payload, ready } = createReplica({ primary: 1 });
  const [first, lone] = [
    createBatch({ origin: 1 }),
    createBatch({ origin: 1, number: 2, count: 1 }),
  ];
  for (const { batch } of [first, lone]) payload.publish(batch);
  t.strictSame(ready, [first.digest, lone.digest]);
});

t.test('payload: a lone envelope is verified by every replica, and attested late', async (t) => {
  for (const origin of [0, 3]) {
    const { payload, ready, attested } = createReplica({
      getVerdict: () => 1,
      isOriginSigned: true,
    });
    const { record, digest } = createBatch({ origin, count: 1 });
    t.ok(payload.receiver.onPush(origin, record));
    await nextTurn();
    t.strictSame({ ready, attested }, { ready: [digest], attested: [] });
    for (let tick = 0; tick < 5; tick++) payload.tick();
    t.strictSame(attested, [digest]);
  }
});

t.test('payload: a lone envelope with an invalid signature gets its origin banned', async (t) => {
  let verdict: number | undefined;
  const { payload, ready, banned } = createReplica({ getVerdict: () => verdict });
  t.ok(payload.receiver.onPush(3, createBatch({ count: 1 }).record));
  verdict = 0;
  payload.tick();
  await nextTurn();
  t.strictSame({ ready, banned }, { ready: [], banned: [3] }, 'also after a full queue');
});

t.test('payload: a lone envelope needs the signature of its origin', async (t) => {
  const { payload, ready, banned } = createReplica({ getVerdict: () => 1 });
  t.ok(payload.receiver.onPush(3, createBatch({ count: 1 }).record));
  await nextTurn();
  t.strictSame({ ready, banned }, { ready: [], banned: [3] }, 'it could not be forwarded');
});

t.test('payload: config validations are rate-limited, however often one is attested', async (t) => {
  let validations = 0;
  const validateConfig = () => {
    validations++;
    return 'restart-too-soon' as const;
  };
  const { payload } = createReplica({ validateConfig, areAdmissible: false });
  const empty = new Uint8Array(0);
  const headers = { type: headerTypes.config, channel: 'main', timestampMs: 0 };
  const config = encodePayload({ ...headers, creator: empty, nonce: empty, data: empty });
  const batches = [1, 2, 3].map((number) =>
    createBatch({ number, count: 1, envelopes: encodeEnvelope(config, Uint8Array.of(number)) }),
  );
  for (const { record, attestation } of batches) {
    t.ok(payload.receiver.onPush(3, record));
    for (let times = 0; times < 10; times++) payload.onAttestation(3, attestation);
  }
  t.equal(validations, 1);
  for (let tick = 0; tick < 100; tick++) payload.tick();
  t.ok(validations > 5 && validations <= 11, `${validations} times`);
});

t.test('payload: a batch sealed under another config is ignored (M19)', async (t) => {
  const { payload } = createReplica();
  const { record, digest } = createBatch({ configSequence: 1 });
  t.ok(payload.receiver.onPush(3, record));
  t.equal(payload.get(digest), undefined);
});

t.test('payload: a missing batch is requested from a replica that attests it (M51)', async (t) => {
  const { payload, requests } = createReplica();
  payload.onAttestation(0, createBatch().attestation);
  for (let tick = 0; tick < 5; tick++) payload.tick();
  t.match(requests, [{ to: 0, kind: frameKinds.payloadRequest }]);
});

t.test('payload: a batch that waits for long is attested by every holder', async (t) => {
  const { payload, attested } = createReplica();
  const { batch, digest, attestation } = createBatch({ origin: 1 });
  payload.publish(batch);
  for (const attester of [0, 2]) payload.onAttestation(attester, attestation);
  for (let tick = 0; tick < 10; tick++) payload.tick();
  t.strictSame(attested, [], 'f+1 replicas attest it already');
  for (let tick = 0; tick < 100; tick++) payload.tick();
  t.strictSame(attested, [digest]);
});

t.test('payload: a batch without room is requested again when there is room', async (t) => {
  const { payload, requests } = createReplica();
  const before = Array.from({ length: 15 }, (_, i) => createBatch({ number: 2 + i }));
  for (const { record } of before) t.ok(payload.receiver.onPush(3, record));
  const { batch, digest, attestation } = createBatch({ envelopes: Buffer.alloc(5000, 'envelope') });
  /** Answers every request, and returns their number. */
  const runTicks = (ticks: number): number => {
    const count = requests.length;
    for (let answered = count, tick = 0; tick < ticks; tick++) {
      payload.tick();
      for (; answered < requests.length; answered++)
        for (const sender of [0, 2])
          t.ok(payload.onFrame(sender, frameKinds.payloadResponse, batch.bytes));
    }
    return requests.length - count;
  };
  for (const attester of [0, 2]) payload.onAttestation(attester, attestation);
  t.equal(runTicks(1000), 1, 'the first response shows its size');
  t.equal(payload.get(digest), undefined);
  payload.settle(before.map(({ batch }) => batch.reference).slice(0, 1), 1);
  runTicks(5);
  t.ok(payload.get(digest));
});

t.test('payload: a batch whose number has taken effect is ready without its payload', async (t) => {
  const { payload, ready, requests, effective } = createReplica();
  const { batch, digest } = createBatch();
  payload.fetch([batch.reference], [0], false);
  t.strictSame(ready, []);
  effective.add(batch.reference.number);
  payload.fetch([batch.reference], [0], false);
  t.strictSame(ready, [digest, digest], 'both as a config and as a normal batch');
  for (let tick = 0; tick < 5; tick++) payload.tick();
  t.strictSame(requests, []);
});

t.test('payload: a batch with f+1 votes is accepted from any sender, even unsigned', async (t) => {
  const { payload, ready, withdrawn, banned } = createReplica();
  const { batch, digest } = createBatch();
  for (const areKnownValid of [false, true]) {
    payload.fetch([batch.reference], [0], areKnownValid);
    t.ok(payload.onFrame(0, frameKinds.payloadResponse, batch.bytes));
    t.strictSame(ready, areKnownValid ? [digest] : []);
  }
  for (let tick = 0; tick < 5; tick++) payload.tick();
  t.strictSame(withdrawn, [digest], 'it cannot be forwarded');
  t.strictSame(banned, []);

  const other = createReplica({ areAdmissible: false });
  other.payload.fetch([batch.reference], [0], true);
  t.ok(other.payload.onFrame(0, frameKinds.payloadResponse, batch.bytes));
  t.strictSame(other.banned, [], 'the sender may have forged the batch');
});

t.test('payload: the debug log says why a batch is not ready, or ignored', async (t) => {
  const { payload, log } = createReplica();
  const { record, batch, attestation } = createBatch();
  payload.onFrame(2, frameKinds.payloadResponse, batch.bytes);
  payload.receiver.onPush(3, record);
  payload.receiver.onPush(3, record);
  payload.receiver.onPush(3, createBatch({ configSequence: 1 }).record);
  payload.onAttestation(0, attestation);
  t.strictSame(log, [
    'batch ignored: it was not requested, or is no longer needed',
    'batch not ready: too few replicas attest it',
    'batch ignored: it is stored or was rejected',
    'batch ignored: sealed under another config',
  ]);
});

t.test('payload: in hybrid, no batch is taken without the signature of its origin', async (t) => {
  const { payload } = createReplica({ model: 'hybrid' });
  const { record, batch, digest } = createBatch();
  t.notOk(payload.receiver.onPush(3, record), 'not from its origin');
  payload.fetch([batch.reference], [], true);
  for (const sender of [0, 2, 3]) payload.onFrame(sender, frameKinds.payloadResponse, batch.bytes);
  t.equal(payload.get(digest), undefined, 'nor by votes, nor from b+1 senders');
});

t.test('payload: in crash, a batch needs neither a signature nor an attestation', async (t) => {
  const { payload, ready, attested, banned } = createReplica({ model: 'crash' });
  const { batch, digest } = createBatch();
  payload.fetch([batch.reference], [], false);
  payload.onFrame(2, frameKinds.payloadResponse, batch.bytes);
  t.strictSame(ready, [digest]);
  for (let tick = 0; tick < 5; tick++) payload.tick();
  t.strictSame([attested, banned], [[digest], []], 'it is offered to others while it waits');
});

t.test('payload: where a majority decides, every replica is asked for a batch', async (t) => {
  for (const model of ['crash', 'hybrid'] as const) {
    const { payload, requests } = createReplica({ model });
    payload.fetch([createBatch().batch.reference], [], false);
    for (let tick = 0; tick < 15; tick++) payload.tick();
    t.strictSame(
      requests.map(({ to }) => to),
      [3, 0, 2],
    );
  }
});

t.test(
  'payload: in hybrid, a proposed config is ready whatever the local clock says',
  async (t) => {
    const empty = new Uint8Array(0);
    const headers = { type: headerTypes.config, channel: 'main', timestampMs: 0 };
    const config = encodePayload({ ...headers, creator: empty, nonce: empty, data: empty });
    const envelopes = encodeEnvelope(config, Uint8Array.of(1));
    const { record, batch, digest } = createBatch({ count: 1, envelopes });
    for (const verdict of ['config-unauthorised', 'restart-too-soon', 'hazard'] as const) {
      const options = { model: 'hybrid', isOriginSigned: true, areAdmissible: false } as const;
      const { payload, ready } = createReplica({ ...options, validateConfig: () => verdict });
      payload.receiver.onPush(3, record);
      t.strictSame(ready, []);
      payload.fetch([batch.reference], [], false);
      payload.onFrame(0, frameKinds.payloadResponse, batch.bytes);
      for (let tick = 0; tick < 20; tick++) payload.tick();
      t.strictSame(ready, verdict === 'hazard' ? [] : [digest], verdict);
    }
  },
);

const unchecked = ({ record }: ReturnType<typeof createBatch>, isAuthentic = true) => ({
  ...record,
  isAuthentic: (hash2: Uint8Array) => isAuthentic && Buffer.compare(hash2, record.hash2) === 0,
});

t.test(
  'push queue: the batches of an origin keep their order, and a wrong MAC stops the scan',
  async (t) => {
    const { payload, ready, banned, runJobs, bufferPool } = createReplica();
    const batches = [1, 2, 3].map((number) => createBatch({ number }));
    for (const { attestation } of batches) payload.onAttestation(0, attestation);
    payload.pushes.addUnchecked(3, unchecked(batches[0]!, false));
    t.equal(await runJobs(), 1);
    t.strictSame([ready, banned], [[], []]);
    payload.pushes.addUnchecked(3, unchecked(batches[0]!));
    payload.pushes.add(3, batches[1]!.record);
    payload.pushes.addUnchecked(3, unchecked(batches[2]!));
    payload.pushes.addUnchecked(3, unchecked(batches[2]!));
    payload.pushes.addUnchecked(2, unchecked(batches[2]!));
    for (const { record } of batches) record.bytes.fill(0);
    await runJobs();
    t.strictSame(
      ready,
      batches.map(({ digest }) => digest),
    );
    t.strictSame(banned, [2], 'it has pushed the batch of another origin');
    const storedBytes = batches.reduce(
      (sum, { digest }) => sum + payload.get(digest)!.buffer.length,
      0,
    );
    t.equal(bufferPool.usedBytes, storedBytes, 'each stored batch has one buffer');
  },
);

t.test(
  'push queue: an origin that floods it gets bounded memory, and cannot prevent a request',
  async (t) => {
    const { payload, requests, ready, runJobs, bufferPool } = createReplica();
    const withheld = createBatch({ number: 100 });
    for (let number = 1; number < 50; number++) {
      const batch = createBatch({ number });
      payload.pushes.addUnchecked(3, unchecked(batch));
    }
    t.equal(bufferPool.usedBytes, 2 ** 16);
    payload.fetch([withheld.batch.reference], [0], false);
    const counts = [1, 2, 3, 4, 5].map(() => {
      payload.tick();
      return requests.length;
    });
    t.strictSame(counts, [0, 0, 0, 0, 1]);
    payload.pushes.close();
    await runJobs();
    t.notOk(payload.hasUnorderedBatches || ready.length > 0, 'nothing is stored after the close');
  },
);

t.test('payload: votes for an alias do not make the batch with its digest valid', async (t) => {
  for (const model of ['byzantine', 'hybrid'] as const) {
    const { payload, ready } = createReplica({ model, isOriginSigned: true });
    const { batch, digest } = createBatch({ number: 5 });
    payload.fetch([{ ...batch.reference, number: 1 }], [0], true);
    payload.onFrame(3, frameKinds.payloadResponse, batch.bytes);
    t.ok(payload.get(digest));
    t.strictSame(ready, [], model);
  }
});

t.test('payload: a batch is kept while a later sequence may give it effect', async (t) => {
  const { payload, effective, sequences } = createReplica();
  const push = (number: number) => {
    const { batch, record, attestation } = createBatch({ number });
    payload.receiver.onPush(3, record);
    payload.onAttestation(0, attestation);
    return batch.reference;
  };
  /** Orders more batches in this sequence than the store has room for. */
  const displace = (sequence: number): void => {
    sequences.passedByAll = sequence;
    for (let number = 1_000 * sequence; number % 1_000 < 300; number++) {
      const reference = push(number);
      effective.add(number);
      payload.settle([reference], sequence);
    }
  };
  const [aliased, early, proposedAgain] = [push(2), push(3), push(4)];
  const areStored = () =>
    [aliased, early, proposedAgain].map(({ digest }) => payload.get(digest) !== undefined);
  effective.add(1);
  payload.settle([{ ...aliased, number: 1 }, early, proposedAgain], 2);
  displace(7);
  t.strictSame(areStored(), [true, true, true], 'this replica may have voted up to sequence 8');
  sequences.highWatermark = 12;
  payload.fetch([proposedAgain], [0], false);
  displace(9);
  t.strictSame(areStored(), [true, false, true]);
});

t.test('payload: a settled batch becomes ready only for a proposal', async (t) => {
  const { payload, ready } = createReplica();
  const { batch, record, digest, attestation } = createBatch();
  payload.receiver.onPush(3, record);
  payload.settle([batch.reference], 1);
  payload.onAttestation(0, attestation);
  t.strictSame(ready, []);
  payload.fetch([batch.reference], [0], false);
  t.strictSame(ready, [digest]);
});

t.test('payload: an attested alias does not keep a batch from being fetched', async (t) => {
  const { payload, requests } = createReplica();
  const { attestation } = createBatch();
  payload.onAttestation(3, { ...attestation, number: 1_000_000 });
  payload.onAttestation(2, attestation);
  for (let tick = 0; tick < 10; tick++) payload.tick();
  t.ok(requests.some(({ to }) => to === 2));
});

t.test(
  'payload: an unsigned copy that got a vote survives a restart, and bans no origin',
  async (t) => {
    for (const isVotedFor of [true, false]) {
      const { payload, ready, banned } = createReplica({ getVerdict: () => 1, isVotedFor });
      const { batch, digest } = createBatch({ origin: 0 });
      payload.receiver.replay(batch.bytes, 8);
      payload.tick();
      await nextTurn();
      t.strictSame(
        { isKept: payload.get(digest) !== undefined, ready, banned },
        { isKept: isVotedFor, ready: isVotedFor ? [digest] : [], banned: [] },
      );
    }
  },
);

t.test('payload: a vote for an alias does not keep an unsigned push', async (t) => {
  const { payload, banned } = createReplica({ getVerdict: () => 1, isVotedFor: true });
  const { record, digest } = createBatch({ origin: 0 });
  payload.receiver.onPush(0, record);
  await nextTurn();
  t.strictSame({ batch: payload.get(digest), banned }, { batch: undefined, banned: [0] });
});
