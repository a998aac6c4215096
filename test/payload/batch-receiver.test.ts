/** Which copies of a batch are stored, and who is banned for the others. */
import t from 'tap';
import { signedBatchProtocolMin } from '../../orderer/encoding/protocol-versions.ts';
import { createBatch, createReplica } from './replica.ts';

const unsigned = { signature: new Uint8Array(0) };
const spoiled = { signature: new Uint8Array(64) };

t.test('batch receiver: no batch is stored without the signature of its origin', async (t) => {
  for (const model of ['byzantine', 'hybrid'] as const) {
    for (const flaw of [unsigned, spoiled]) {
      const { payload, push, respond, banned } = createReplica({ model, verify: 'none' });
      const pushed = push(flaw);
      t.notOk(pushed.isAccepted, 'the push is malformed');
      payload.fetch([pushed.reference], [0, 2], true);
      for (const sender of [0, 2]) t.notOk(respond(sender, pushed), 'and so is a response');
      t.equal(payload.get(pushed.digest), undefined, 'whoever votes for it or sends it');
      t.strictSame(banned, [], 'the origin is not banned for what others send');
      t.ok(respond(2, createBatch()));
      t.ok(payload.get(pushed.digest), 'an intact copy is still taken');
    }
  }
});

t.test(
  'batch receiver: in crash, a batch needs neither a signature nor an attestation',
  async (t) => {
    const { respond, ready } = createReplica({ model: 'crash', verify: 'none' });
    const created = createBatch(unsigned);
    t.ok(respond(3, created));
    t.strictSame(ready, [created.digest]);
  },
);

t.test('batch receiver: a push in the name of another origin is malformed', async (t) => {
  t.notOk(createReplica().payload.receiver.onPush(2, createBatch().record));
});

t.test('batch receiver: an envelope that is not admissible bans the origin', async (t) => {
  const { payload, respond, banned } = createReplica({ areAdmissible: false });
  const created = createBatch();
  payload.fetch([created.reference], [2], false);
  t.ok(respond(2, created), 'the signature shows that the sender is not at fault');
  t.strictSame([banned, payload.get(created.digest)], [[3], undefined]);
});

t.test('batch receiver: who attests a batch that is not admissible is banned, too', async (t) => {
  const { payload, respond, banned } = createReplica({ areAdmissible: false });
  const created = createBatch();
  payload.onAttestation(2, created.attestation);
  respond(2, created);
  t.strictSame(banned, [3, 2]);
});

t.test('batch receiver: a response counts although its request was given up', async (t) => {
  const { payload, tick, respond, log } = createReplica();
  const created = createBatch();
  payload.onAttestation(2, created.attestation);
  tick(600);
  t.match(log.join('\n'), /^batch not fetched: .*no holder.*$/);
  t.notOk(respond(2, createBatch({ signature: new Uint8Array(64).fill(1) })), 'a forgery');
  t.ok(respond(2, created));
  t.ok(payload.get(created.digest));
});

t.test(
  'batch receiver: a proposal that understates the size of a batch gains no room',
  async (t) => {
    const { payload, push, respond } = createReplica();
    const last = Array.from({ length: 17 }, (_, index) => push({ number: 1 + index })).at(-1)!;
    payload.fetch([{ ...last.reference, bytes: 1 }], [0], false);
    respond(0, last);
    t.equal(payload.get(last.digest), undefined);
  },
);

t.test('batch receiver: a batch sealed under another config is ignored (M19)', async (t) => {
  const { payload, push } = createReplica({ strictBlocks: false });
  const { digest, isAccepted } = push({ configSequence: 1 });
  t.strictSame([isAccepted, payload.get(digest)], [true, undefined]);
});

t.test(
  'batch receiver: an origin that floods the store crowds out only its own batches',
  async (t) => {
    const { payload, push, respond } = createReplica();
    const flood = Array.from({ length: 40 }, (_, index) => push({ number: 1 + index }));
    const countStored = () => flood.filter(({ digest }) => payload.get(digest)).length;
    t.equal(countStored(), 16);
    t.ok(payload.get(push({ origin: 2 }).digest));

    for (const created of flood) respond(2, created);
    t.equal(countStored(), 16, 'another sender has no room for them either');
    for (const created of flood) {
      for (const holder of [3, 2]) payload.onAttestation(holder, created.attestation);
      for (const holder of [3, 2]) respond(holder, created);
    }
    t.equal(countStored(), 18, 'unless it attests them, and then only a little');
    const last = flood.at(-1)!;
    payload.fetch([last.reference], [0], false);
    respond(0, last);
    t.ok(payload.get(last.digest), 'a batch that a proposal needs always has room');
  },
);

t.test('batch receiver: the debug log says why a batch is ignored', async (t) => {
  const { push, effective, log } = createReplica({ verify: 'none' });
  effective.add(2);
  for (const options of [{}, {}, { number: 2 }, { number: 1_000_000 }, { number: 3, ...spoiled }])
    push(options);
  t.equal(log.length, 4);
  t.match(log, [
    /^batch ignored: .*is stored/,
    /^batch ignored: .*taken effect/,
    /^batch not stored yet: .*no room/,
    /^batch rejected: .*signature/,
  ]);
});

const upgrade = {
  strictBlocks: false,
  verify: 'none',
  protocol: signedBatchProtocolMin - 1,
} as const;

t.test('upgrade: an earlier origin is asked to sign its unsigned push', async (t) => {
  const { push, respond, tick, asked, ready } = createReplica(upgrade);
  const { digest, isAccepted } = push(unsigned);
  tick();
  t.strictSame({ isAccepted, asked: asked(), ready }, { isAccepted: true, asked: [3], ready: [] });
  respond(3, createBatch());
  t.strictSame(ready, [digest]);
});

t.test('upgrade: an unsigned copy only completes a proposal with b+1 votes', async (t) => {
  const { payload, respond, tick, ready, votable, attested, banned } = createReplica(upgrade);
  const created = createBatch(unsigned);
  for (const areVoted of [false, true]) {
    payload.fetch([created.reference], [0], areVoted);
    t.ok(respond(0, created));
    t.strictSame(votable, areVoted ? [`batches ${created.digest}`] : []);
  }
  tick(20);
  t.strictSame({ ready, attested, banned }, { ready: [], attested: [], banned: [] });
  respond(3, createBatch());
  t.strictSame(ready, [created.digest], 'a signed copy begins its life');
  t.strictSame(payload.get(created.digest)?.bytes, createBatch().batch.bytes);
});

t.test('upgrade: votes for an alias admit no unsigned copy', async (t) => {
  const { payload, respond } = createReplica(upgrade);
  const created = createBatch({ number: 5, ...unsigned });
  payload.fetch([{ ...created.reference, number: 1 }], [0], true);
  payload.fetch([created.reference], [0], false);
  respond(0, created);
  t.equal(payload.get(created.digest), undefined);
});

t.test(
  'upgrade: an unsigned batch in the journal is kept, and its late signature counts',
  async (t) => {
    const { payload, ready, votable, steps } = createReplica(upgrade);
    const { batch, reference, digest } = createBatch({ origin: 1, ...unsigned });
    payload.receiver.replay(batch.bytes, 8);
    payload.resume();
    payload.fetch([reference], [0], false);
    t.ok(payload.get(digest));
    t.strictSame({ ready, votable, steps }, { ready: [], votable: [], steps: [] });
    payload.fetch([reference], [0], true);
    t.strictSame(votable, [`batches ${digest}`]);
    payload.receiver.replay(createBatch({ origin: 1 }).batch.bytes, 8);
    payload.resume();
    t.strictSame({ ready, steps }, { ready: [digest], steps: ['broadcast'] });
  },
);
