/** What a replica sends of the batches that it holds. */
import t from 'tap';
import { fromHex } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { createBatch, createReplica } from './replica.ts';

/** A replica with six own batches of 1 MiB. `request` returns how many of them a peer gets at once. */
function createHolder() {
  const replica = createReplica();
  const digests = [1, 2, 3, 4, 5, 6].map((number) => {
    const { batch, digest } = createBatch({ origin: 1, number, envelopes: Buffer.alloc(2 ** 20) });
    replica.payload.publish(batch);
    return digest;
  });
  function request(peer: number): number {
    const before = replica.served().length;
    for (const digest of digests)
      replica.payload.onFrame(peer, frameKinds.payloadRequest, fromHex(digest));
    return replica.served().length - before;
  }
  return { ...replica, request };
}

t.test('batch server: a peer gets each batch at once, and few repetitions in a tick', async (t) => {
  const { payload, tick, request } = createHolder();
  t.strictSame([request(2), request(2), request(2), request(3)], [6, 1, 0, 6]);
  tick();
  t.equal(request(2), 1);
  t.notOk(payload.onFrame(2, frameKinds.payloadRequest, new Uint8Array(31)), 'a malformed request');
});

t.test('batch server: a peer that does not read has no batch copied for it', async (t) => {
  const { payload, congested, request, served } = createHolder();
  congested.add(2);
  t.strictSame([request(2), request(2), request(3)], [0, 0, 6]);
  congested.clear();
  payload.server.sendWaiting();
  t.strictSame(served().slice(6), Array(6).fill(2), 'its requests have waited, each once');
});

t.test(
  'batch server: an own batch that waits for long is sent to those that do not attest it',
  async (t) => {
    const { payload, tick, order, served } = createReplica();
    const { batch, reference, attestation } = createBatch({ origin: 1 });
    payload.onAttestation(2, attestation);
    payload.publish(batch);
    tick(100);
    t.strictSame(served(), []);
    tick(100);
    t.strictSame(served(), [0, 3]);
    order(1, reference);
    tick(200);
    t.strictSame(served(), [0, 3]);
  },
);
