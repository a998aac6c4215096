/** What a replica sends of the batches that it holds. */
import t from 'tap';
import { fromHex } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { createBatch, createReplica } from './replica.ts';

t.test(
  'batch server: each peer gets limited bytes in a tick, and fewer of what it has got',
  async (t) => {
    const { payload, tick, served } = createReplica();
    const digests = [1, 2, 3, 4, 5, 6].map((number) => {
      const { batch, digest } = createBatch({
        origin: 1,
        number,
        envelopes: Buffer.alloc(2 ** 20),
      });
      payload.publish(batch);
      return digest;
    });
    const request = (peer: number): number => {
      const before = served().length;
      for (const digest of digests)
        payload.onFrame(peer, frameKinds.payloadRequest, fromHex(digest));
      return served().length - before;
    };
    t.strictSame([request(2), request(2), request(3)], [4, 0, 4]);
    tick();
    t.equal(request(2), 3, 'one repetition, and the two that it has not got');
    t.notOk(
      payload.onFrame(2, frameKinds.payloadRequest, new Uint8Array(31)),
      'a malformed request',
    );
  },
);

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

t.test('batch server: an own batch leaves at once, unless it waits for its proposal', async (t) => {
  const [backup, primary] = [createReplica(), createReplica({ primary: 1 })];
  for (const { payload } of [backup, primary]) payload.publish(createBatch({ origin: 1 }).batch);
  t.strictSame(backup.steps, ['broadcast', 'flush', 'journal']);
  t.strictSame(primary.steps, ['broadcast', 'journal']);
});
