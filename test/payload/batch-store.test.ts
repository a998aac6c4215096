import t from 'tap';
import type { Batch } from '../../orderer/payload/batch.ts';
import { BatchStore } from '../../orderer/payload/batch-store.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';

const limitsOf = (bytesPerOrigin: number, settledBytes: number) => ({
  bytesPerOrigin,
  batchesPerOrigin: 8,
  settledBytes,
  settledSequences: 10,
});

function createBatch(
  bufferPool: BufferPool,
  origin: number,
  number: number,
  digest: string,
): Batch {
  const buffer = bufferPool.acquire(4096);
  const bytes = buffer.subarray(0, 3000);
  const reference = { origin, incarnation: 1, number, digest, count: 1, bytes: 2900 };
  const empty = new Uint8Array(0);
  const views = { lengths: empty, envelopes: empty, envelopesHash: empty, envelopeIds: empty };
  return { reference, bytes, split: 100, ...views, isConfig: false, buffer };
}

t.test('batch store: an origin that floods it crowds out only its own batches', async (t) => {
  const bufferPool = new BufferPool(2 ** 20);
  const store = new BatchStore(4, bufferPool, limitsOf(9000, 9000), () => 0);
  store.add(createBatch(bufferPool, 1, 1, 'a'), 0);
  store.add(createBatch(bufferPool, 1, 2, 'b'), 0);
  t.notOk(store.hasRoom(1, 3000));
  t.ok(store.hasRoom(2, 3000));
});

t.test('batch store: the number of waiting batches per origin is limited', async (t) => {
  const bufferPool = new BufferPool(2 ** 20);
  const store = new BatchStore(4, bufferPool, limitsOf(2 ** 20, 0), () => 0);
  for (let number = 1; number <= 8; number++)
    store.add(createBatch(bufferPool, 1, number, `${number}`), 0);
  t.notOk(store.hasRoom(1, 1));
  store.settle('1', 1);
  t.ok(store.hasRoom(1, 1));
});

t.test(
  'batch store: settled batches stay while a peer may need them, then while there is room (S7)',
  async (t) => {
    const bufferPool = new BufferPool(2 ** 20);
    let lowestPeerSequence = 0;
    const store = new BatchStore(4, bufferPool, limitsOf(2 ** 20, 9000), () => lowestPeerSequence);
    for (const [index, digest] of ['a', 'b', 'c'].entries()) {
      store.add(createBatch(bufferPool, 1, index + 1, digest), 0);
    }
    t.equal(bufferPool.usedBytes, 3 * 4096);
    for (const [index, digest] of ['a', 'b', 'c'].entries()) store.settle(digest, index + 1);
    t.equal(store.waitingBytes(1), 0);
    t.equal(bufferPool.usedBytes, 3 * 4096, 'a peer is still below these sequences');
    t.strictSame(
      [...store.neededAbove(1)].map(({ batch }) => batch.reference.digest),
      ['b', 'c'],
    );
    lowestPeerSequence = 1;
    store.add(createBatch(bufferPool, 1, 4, 'd'), 0);
    store.settle('d', 4);
    store.settle('d', 5);
    t.equal(store.get('a'), undefined, 'all peers have passed the oldest');
    t.ok(store.get('b'));
    t.equal(bufferPool.usedBytes, 3 * 4096, 'its buffer is reused');
  },
);

t.test('batch store: a rejected batch is removed at once', async (t) => {
  const bufferPool = new BufferPool(2 ** 20);
  const store = new BatchStore(4, bufferPool, limitsOf(2 ** 20, 9000), () => 0);
  store.add(createBatch(bufferPool, 1, 1, 'a'), 0);
  store.reject('a');
  store.reject('a');
  t.equal(store.get('a'), undefined);
  t.equal(bufferPool.usedBytes, 0);
});

t.test('batch store: an old batch is dropped when all peers have passed it', async (t) => {
  const bufferPool = new BufferPool(2 ** 20);
  let lowestPeerSequence = 2;
  const store = new BatchStore(4, bufferPool, limitsOf(2 ** 20, 2 ** 20), () => lowestPeerSequence);
  const settle = (sequence: number): void => {
    store.add(createBatch(bufferPool, 1, sequence, `${sequence}`), 0);
    store.settle(`${sequence}`, sequence);
  };
  const oldest = (): number => [...store.neededAbove(0)][0]!.settledSequence;
  for (let sequence = 1; sequence <= 19; sequence++) settle(sequence);
  t.equal(oldest(), 3, 'a peer may still need it');
  lowestPeerSequence = 19;
  settle(20);
  t.equal(oldest(), 11, 'the last ten sequences stay');
  t.equal(bufferPool.usedBytes, 10 * 4096);
});
