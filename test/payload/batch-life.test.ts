/** When a batch is valid, ready, attested and deleted. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { configBatch, createBatch, createReplica } from './replica.ts';

t.test(
  'batch life: a batch is ready when b+1 replicas attest it, its origin included (M18)',
  async (t) => {
    for (const [model, n, attesters] of [
      ['byzantine', 4, [0]],
      ['byzantine', 7, [4, 5]],
      ['hybrid', 5, [4, 0]],
      ['hybrid', 7, [4, 5, 6]],
    ] as const) {
      const { payload, push, ready } = createReplica({ model, n });
      const { digest, attestation } = push();
      payload.onAttestation(3, attestation);
      for (const attester of attesters) {
        t.strictSame(ready, [], `${model}, ${n}: not before ${attester}`);
        payload.onAttestation(attester, attestation);
      }
      t.strictSame(ready, [digest]);
    }
  },
);

t.test(
  'batch life: with verify=all, attestations do not replace the own verification',
  async (t) => {
    let verdict: number | undefined;
    const { payload, push, tick, ready } = createReplica({
      verify: 'all',
      getVerdict: () => verdict,
    });
    const { digest, attestation } = push();
    for (const attester of [0, 2]) payload.onAttestation(attester, attestation);
    t.strictSame(ready, []);
    verdict = 1;
    tick();
    await nextTurn();
    t.strictSame(ready, [digest]);
  },
);

t.test('batch life: an own batch is ready when it is attested, and votable before', async (t) => {
  const { payload, tick, ready, votable } = createReplica();
  const { batch, reference, digest, attestation } = createBatch({ origin: 1 });
  payload.publish(batch);
  tick(600);
  payload.fetch([reference], [0], false);
  t.strictSame({ ready, votable }, { ready: [], votable: [`batches ${digest}`] });
  payload.onAttestation(2, attestation);
  t.strictSame(ready, [digest]);
});

t.test('batch life: a verifier attests a batch at once', async (t) => {
  const { push, ready, attested } = createReplica({ getVerdict: () => 1 });
  const { digest } = push({ origin: 0 });
  t.strictSame({ ready, attested }, { ready: [], attested: [] }, 'not before the verdict');
  await nextTurn();
  t.strictSame({ ready, attested }, { ready: [digest], attested: [digest] });
});

t.test('batch life: a lone envelope is verified by every replica, and attested late', async (t) => {
  const { push, tick, ready, attested, proposed } = createReplica({ getVerdict: () => 1 });
  const { digest } = push({ count: 1 });
  proposed.add(digest);
  await nextTurn();
  tick(3);
  t.strictSame({ ready, attested }, { ready: [digest], attested: [] });
  tick(50);
  t.strictSame(attested, [digest], 'for the replicas whose verification is slow');
});

t.test('batch life: a late batch is offered, even if the primary has proposed it', async (t) => {
  const { push, tick, attested, proposed } = createReplica({ verify: 'none' });
  const [waiting, inProposal] = [push(), push({ number: 2 })];
  proposed.add(inProposal.digest);
  tick(3);
  t.strictSame(attested, []);
  tick();
  t.strictSame(attested, [waiting.digest, inProposal.digest]);
});

t.test('batch life: a later incarnation takes the register even of a ready config', async (t) => {
  const { payload, push, tick, ready, attested } = createReplica({ n: 7, areAdmissible: false });
  const earlier = push({ ...configBatch(), incarnation: 5 });
  for (const attester of [2, 4, 5]) payload.onAttestation(attester, earlier.attestation);
  tick(5);
  t.equal(payload.life.findUnacknowledged(), undefined);
  const later = push({ ...configBatch(), incarnation: 9 });
  tick(20);
  t.strictSame(ready, [earlier.digest]);
  t.strictSame(attested, [earlier.digest, later.digest]);
  t.strictSame(payload.life.findUnacknowledged(), new Set([earlier.digest]));
});

t.test('batch life: obsolete batches do not fill the account of their offerer', async (t) => {
  const { payload, push, respond, order, tick, ready, proposed } = createReplica({
    verify: 'none',
  });
  // These fill the account of the origin.
  for (let number = 101; number <= 116; number++) push({ number });
  for (let number = 1; number <= 8; number++) {
    const offered = createBatch({ number });
    payload.onAttestation(2, offered.attestation);
    tick(3);
    respond(2, offered);
    t.equal(ready.at(-1), offered.digest);
    const isProposed = number % 2 === 0;
    if (isProposed) proposed.add(offered.digest);
    const { reference } = push({ origin: 0, number });
    t.strictSame(order(number, reference), [offered.reference]);
    t.equal(payload.get(offered.digest) !== undefined, isProposed, 'kept only for a proposal');
  }
});

t.test('batch life: a batch that is not valid here is never attested (M18)', async (t) => {
  const { payload, push, tick, attested, votable } = createReplica();
  const { reference } = push();
  payload.fetch([reference], [0, 2], true);
  tick(200);
  t.strictSame({ attested, votable }, { attested: [], votable: [] }, 'votes do not make it valid');
});

t.test(
  'batch life: an invalid envelope bans the origin, and the batch is not taken again',
  async (t) => {
    let verdict: number | undefined;
    const { payload, push, respond, tick, ready, banned, bufferPool } = createReplica({
      getVerdict: () => verdict,
    });
    const pushed = push({ count: 1 });
    verdict = 0;
    tick();
    await nextTurn();
    t.strictSame({ ready, banned }, { ready: [], banned: [3] }, 'also after a full queue');
    t.ok(respond(2, pushed));
    t.equal(payload.get(pushed.digest), undefined);
    t.equal(bufferPool.usedBytes, 0);
  },
);

t.test(
  'batch life: a needed batch is verified in the next tick, whoever its verifiers are',
  async (t) => {
    const { payload, push, tick, votable, ready } = createReplica({ n: 7, getVerdict: () => 1 });
    const { reference, digest } = push({ count: 8 });
    payload.fetch([reference], [0], false);
    tick();
    await nextTurn();
    t.strictSame({ votable, ready }, { votable: [`batches ${digest}`], ready: [] });
  },
);

t.test('batch life: batches that share a register are attested one after the other', async (t) => {
  const { push, tick, order, effective, attested } = createReplica({ verify: 'none' });
  const later = push({ number: 9 });
  tick(5);
  const earlier = push({ number: 1 });
  tick(20);
  t.strictSame(attested, [later.digest, earlier.digest], 'the one that is proposed first wins');
  order(1, earlier.reference);
  effective.add(1);
  tick();
  t.strictSame(attested.slice(2), [later.digest]);
});

t.test(
  'batch life: a batch whose number is too high is votable, and not ready or attested',
  async (t) => {
    const { payload, push, respond, tick, ready, votable, attested, sequences } = createReplica({
      verify: 'none',
    });
    const early = push({ number: 1_000_000 });
    t.equal(payload.get(early.digest), undefined, 'it is not stored unless a proposal needs it');
    payload.fetch([early.reference], [0], false);
    respond(0, early);
    tick(10);
    t.strictSame({ ready, attested }, { ready: [], attested: [] });
    t.ok(votable.includes(`batches ${early.digest}`));

    sequences.highWatermark = 12;
    payload.fetch([early.reference], [0], false);
    payload.life.onCheckpoint(12);
    t.ok(payload.get(early.digest), 'this replica may have voted for it up to sequence 12');
    payload.life.onCheckpoint(16);
    t.equal(payload.get(early.digest), undefined);
  },
);

t.test('batch life: no more batches of an origin are ready than the core remembers', async (t) => {
  const { payload, respond, tick, order, ready } = createReplica({ verify: 'none' });
  const batches = Array.from({ length: 40 }, (_, index) => createBatch({ number: 1 + index }));
  for (const created of batches) {
    payload.fetch([created.reference], [0], false);
    respond(0, created);
  }
  t.equal(ready.length, 32);
  order(1, batches[0]!.reference);
  tick();
  t.equal(ready.length, 33);
});

t.test('batch life: a checkpoint journals again what is still needed', async (t) => {
  const { payload, push, order, steps, sequences } = createReplica({ verify: 'none' });
  const [settledBelow, settledAbove, ordered] = [1, 2, 3, 4].map(
    (number) => push({ number }).reference,
  );
  order(3, settledBelow!);
  payload.life.onAppended([settledBelow!], 3);
  order(13, settledAbove!, ordered!);
  payload.life.onAppended([settledAbove!], 13);
  steps.length = 0;
  sequences.highWatermark = 16;
  payload.life.onCheckpoint(8);
  t.strictSame(steps, [], 'their records outlast this trim');
  sequences.highWatermark = 20;
  payload.life.onCheckpoint(12);
  t.equal(steps.length, 3, 'all but the batch that was settled below the checkpoint');
});

t.test('batch life: an obsolete batch counts against its origin until a checkpoint', async (t) => {
  const { payload, push, order } = createReplica({ verify: 'none' });
  const rivals = Array.from({ length: 16 }, (_, index) =>
    push({ envelopes: Buffer.alloc(8, index) }),
  );
  const [winner, loser] = rivals;
  t.equal(order(5, winner!.reference).length, 15);
  t.notOk(payload.isBusy);
  t.equal(payload.get(push({ number: 2 }).digest), undefined);
  payload.life.onCheckpoint(4);
  t.ok(payload.get(loser!.digest), 'a replica that lags may need it for sequence 5');
  payload.life.onCheckpoint(8);
  t.equal(payload.get(loser!.digest), undefined);
  t.ok(payload.get(push({ number: 2 }).digest));
});

t.test('batch life: a state transfer makes the batches obsolete that it has skipped', async (t) => {
  const { payload, push, order, effective } = createReplica({ verify: 'none' });
  const [ordered, skipped] = [1, 2, 3].map((number) => push({ number }).reference);
  order(1, ordered!);
  effective.add(2);
  t.strictSame(payload.life.onStateTransfer(8), [ordered, skipped]);
  t.ok(payload.hasUnorderedBatches);
});

t.test('batch life: an alias does not touch the batch with its digest', async (t) => {
  const { payload, push, tick, effective, votable, ready, asked } = createReplica();
  const { reference, digest, attestation } = push({ number: 5 });
  effective.add(1);
  payload.fetch([{ ...reference, number: 1 }], [0], true);
  t.strictSame(votable, [`any ${digest}`], 'its number has taken effect');
  payload.onAttestation(0, attestation);
  for (const alias of [{ incarnation: 2 }, { number: 6 }, { count: 3 }, { origin: 2 }])
    payload.fetch([{ ...reference, ...alias }], [0], true);
  tick(10);
  t.strictSame(
    { votable: votable.length, ready, asked: asked() },
    { votable: 1, ready: [digest], asked: [] },
  );
});

t.test('batch life: config validations are limited, and each config gets its turn', async (t) => {
  let validations = 0;
  let isTooSoon = true;
  const validateConfig = () => (++validations && isTooSoon ? 'restart-too-soon' : undefined);
  const { payload, push, tick, attested } = createReplica({ validateConfig, areAdmissible: false });
  for (const { attestation } of [1, 2, 3].map((number) => push(configBatch(number))))
    for (let times = 0; times < 10; times++) payload.onAttestation(3, attestation);
  t.equal(validations, 1);
  tick(100);
  t.ok(validations > 5 && validations <= 21, `${validations} times`);
  isTooSoon = false;
  tick(200);
  t.equal(attested.length, 3);
});

t.test(
  'batch life: a config that is invalid here bans nobody, and gets a vote only in hybrid',
  async (t) => {
    for (const model of ['byzantine', 'hybrid'] as const) {
      for (const verdict of ['config-unauthorised', 'restart-too-soon', 'hazard'] as const) {
        const options = { model, areAdmissible: false, validateConfig: () => verdict };
        const { payload, push, tick, ready, votable, banned, attested } = createReplica(options);
        const { reference, digest } = push(configBatch());
        tick(20);
        t.strictSame(votable, []);
        payload.fetch([reference], [], false);
        const getsVote = model === 'hybrid' && verdict === 'config-unauthorised';
        t.strictSame(
          { ready, banned, attested, votable },
          { ready: [], banned: [], attested: [], votable: getsVote ? [`config ${digest}`] : [] },
          `${model}, ${verdict}`,
        );
        payload.fetch([reference], [], true);
        t.equal(votable.at(-1), `config ${digest}`, 'b+1 votes replace the verdict');
      }
    }
  },
);

t.test('batch life: an invalid config from the journal is kept for its decision', async (t) => {
  const validateConfig = () => 'config-invalid' as const;
  const { payload, tick } = createReplica({
    model: 'hybrid',
    areAdmissible: false,
    validateConfig,
  });
  const { batch, digest } = createBatch(configBatch());
  payload.receiver.replay(batch.bytes, 8);
  tick(200);
  payload.life.onCheckpoint(8);
  t.ok(payload.get(digest));
  payload.life.onCheckpoint(12);
  t.equal(payload.get(digest), undefined, 'no vote of this replica can name it any more');
});

t.test(
  'batch life: a late batch is acknowledged by 2b+1 replicas, or by a quorum if that is less',
  async (t) => {
    // The origin and this replica are two of them.
    for (const [model, n, attesters] of [
      ['byzantine', 4, [2]],
      ['byzantine', 7, [2, 4, 5]],
      ['hybrid', 5, [2]],
      ['crash', 5, []],
    ] as const) {
      const { payload, push, tick } = createReplica({ model, n, verify: 'none' });
      const { digest, attestation } = push();
      t.equal(payload.life.findUnacknowledged(), undefined, 'it is not late yet');
      payload.onAttestation(3, attestation);
      tick(4);
      for (const attester of attesters) {
        t.strictSame(payload.life.findUnacknowledged(), new Set([digest]));
        payload.onAttestation(attester, attestation);
      }
      t.equal(payload.life.findUnacknowledged(), undefined);
    }
  },
);

t.test('batch life: a proposal acknowledges a batch, and so do peers of version 0.4', async (t) => {
  for (const protocol of [10, 11]) {
    const { payload, push, tick, proposed } = createReplica({ verify: 'none', protocol });
    const { digest } = push();
    if (protocol === 11) proposed.add(digest);
    tick(4);
    t.equal(payload.life.findUnacknowledged(), undefined);
  }
});

t.test(
  'batch life: a config is ready only when the others can find it valid, whatever their clocks',
  async (t) => {
    const { payload, push, ready } = createReplica({ n: 7, areAdmissible: false });
    const { digest, attestation } = push(configBatch());
    for (const attester of [2, 4]) payload.onAttestation(attester, attestation);
    t.strictSame(ready, []);
    payload.onAttestation(5, attestation);
    t.strictSame(ready, [digest]);
  },
);

t.test(
  'batch life: repeated attestations of an invalid config take no turn from others',
  async (t) => {
    let validations = 0;
    const validateConfig = () => (++validations ? 'restart-too-soon' : undefined);
    const { payload, push, tick } = createReplica({ n: 7, validateConfig, areAdmissible: false });
    const { attestation } = push(configBatch());
    for (let round = 0; round < 100; round++) {
      payload.onAttestation(2, attestation);
      tick();
    }
    t.equal(validations, 5, 'after 0, 50, 150, 350 and 750 ms');
    payload.onAttestation(3, attestation);
    t.equal(validations, 6, 'a further attester ends the wait');
  },
);

t.test(
  'batch life: a needed batch does not wait in the queue of an origin that floods',
  async (t) => {
    const { payload, push, tick, verified, votable } = createReplica({
      getVerdict: () => 1,
      floodedOrigin: 3,
    });
    const { reference, digest } = push({ count: 1 });
    payload.fetch([reference], [0], false);
    tick(20);
    await nextTurn();
    t.strictSame(
      { verified, votable },
      { verified: [3, 'proposals'], votable: [`batches ${digest}`] },
    );
  },
);

t.test('batch life: attested batches of one origin leave room for those of another', async (t) => {
  const { payload, push, respond, order } = createReplica({ verify: 'none' });
  // An account of an origin has room for 16 pages, and one for offers for 2.
  for (const origin of [0, 3])
    for (let number = 101; number <= 116; number++) push({ origin, number });
  const isStored = (origin: number, number: number): boolean => {
    const offered = createBatch({ origin, number });
    payload.onAttestation(2, offered.attestation);
    respond(2, offered);
    return payload.get(offered.digest) !== undefined;
  };
  t.strictSame(
    [isStored(3, 1), isStored(3, 2), isStored(3, 3), isStored(0, 4)],
    [true, true, false, true],
  );
  order(1, createBatch().reference);
  t.ok(isStored(3, 3), 'a decision makes room');
});
