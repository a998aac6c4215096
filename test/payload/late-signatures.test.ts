/** When an origin signs a batch that it has sent unsigned, and what the other replicas do without the signature. */
import t from 'tap';
import { fromHex } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { unsignedBatchProtocolMin } from '../../orderer/encoding/protocol-versions.ts';
import { isSigned } from '../../orderer/payload/batch.ts';
import { createBatch, createReplica } from './replica.ts';

const createUnsigned = (options: Parameters<typeof createBatch>[0] = {}) =>
  createBatch({ ...options, signatureBytes: 0 });

/** Replica 1 after its first tick, in a channel where anyone may write. */
function start(options: Parameters<typeof createReplica>[0] = {}) {
  const replica = createReplica({ verify: 'none', isOriginSigned: true, ...options });
  const pass = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick++) replica.payload.tick();
  };
  const publish = (number: number, envelopes?: Uint8Array) => {
    const { batch } = createUnsigned({ origin: 1, number, ...(envelopes && { envelopes }) });
    replica.payload.publish(batch);
    return batch;
  };
  pass(1);
  return { ...replica, pass, publish };
}

t.test(
  'batch signer: only a small batch whose first check needs no signature leaves unsigned',
  async (t) => {
    t.notOk(isSigned(start().publish(1)));
    t.ok(isSigned(start().publish(1, new Uint8Array(40_000))), 'a large one');
    t.ok(isSigned(start({ verify: 'weak-quorum' }).publish(1)), 'with listed writers');
    t.ok(isSigned(start({ model: 'hybrid' }).publish(1)), 'in the fault model hybrid');
    t.ok(
      isSigned(start({ protocol: unsignedBatchProtocolMin - 1 }).publish(1)),
      'for earlier versions',
    );
  },
);

t.test('batch signer: a late batch is signed, sent and journalled once more', async (t) => {
  const { payload, publish, pass, steps } = start();
  const [ordered, late] = [publish(1), publish(2)];
  steps.length = 0;
  payload.onOrdered([ordered.reference]);
  pass(10);
  t.strictSame([ordered, late].map(isSigned), [false, true]);
  t.strictSame(steps, ['broadcast', 'journal']);
});

t.test(
  'batch signer: a requested batch is signed, and for a while so are the next ones',
  async (t) => {
    const { payload, publish, pass } = start();
    const requested = publish(1);
    payload.onFrame(2, frameKinds.payloadRequest, fromHex(requested.reference.digest));
    t.strictSame([requested, publish(2)].map(isSigned), [true, true]);
    pass(100);
    t.notOk(isSigned(publish(3)));
  },
);

t.test('batch signer: a replayed batch in its name is never signed', async (t) => {
  const { payload, pass, withdrawn, attested } = start();
  const { batch, digest } = createUnsigned({ origin: 1 });
  payload.receiver.replay(batch.bytes, 8);
  payload.resume();
  payload.onFrame(2, frameKinds.payloadRequest, fromHex(digest));
  pass(4);
  t.notOk(isSigned(payload.get(digest)!));
  pass(1);
  t.strictSame({ withdrawn, attested }, { withdrawn: [digest], attested: [] });
});

t.test('payload: a stored batch gets its signature from a second push or record', async (t) => {
  const [pushed, replayed] = [start(), start()];
  for (const { record } of [createUnsigned(), createBatch()]) {
    t.ok(pushed.payload.receiver.onPush(3, record));
    replayed.payload.receiver.replay(record.bytes, 8);
  }
  replayed.payload.resume();
  for (const { pass, attested } of [pushed, replayed]) {
    pass(5);
    t.strictSame(attested, [createBatch().digest]);
  }
});

t.test(
  'payload: a batch that stays unsigned is withdrawn and requested, without a ban',
  async (t) => {
    const { payload, pass, withdrawn, banned, requests, ready } = start();
    const { record, digest } = createUnsigned();
    payload.receiver.onPush(3, record);
    pass(5);
    t.strictSame({ withdrawn, banned }, { withdrawn: [digest], banned: [] });
    t.strictSame(requests, [{ to: 3, kind: frameKinds.payloadRequest }]);
    payload.receiver.onResponse(2, record.bytes);
    t.equal(payload.get(digest), undefined);
    payload.receiver.onResponse(2, createBatch().batch.bytes);
    t.strictSame(ready, [digest, digest], 'the same sender may bring the signature later');
  },
);

t.test(
  'payload: each missing signature doubles the time for which unsigned pushes are refused',
  async (t) => {
    const { payload, pass } = start();
    let number = 0;
    const isAccepted = (): boolean => {
      const { record, digest } = createUnsigned({ number: ++number });
      t.ok(payload.receiver.onPush(3, record), 'its origin is not banned');
      return payload.get(digest) !== undefined;
    };
    for (const refusalTicks of [1000, 2000, 4000]) {
      t.ok(isAccepted());
      pass(5 + refusalTicks - 1);
      t.notOk(isAccepted());
      pass(1);
    }
  },
);

t.test('payload: an unsigned copy does not vouch for one with a spoiled signature', async (t) => {
  const { payload } = start({ isOriginSigned: false });
  const { batch, digest } = createUnsigned();
  payload.fetch([batch.reference], [0, 2], false);
  payload.receiver.onResponse(0, batch.bytes);
  payload.receiver.onResponse(2, createBatch().batch.bytes);
  t.equal(payload.get(digest), undefined);
  payload.receiver.onResponse(0, batch.bytes);
  t.notOk(isSigned(payload.get(digest)!), 'two senders prove the unsigned copy');
});
