/** How long settled batches are kept. */
import t from 'tap';
import { createReplica } from './replica.ts';

/** Each batch counts as a page of 4 KiB, and the replica has 16 KiB for settled batches. */
const batchesWithRoom = 4;
/** The core remembers two windows, and the replica's window is 8. */
const rememberedSequences = 2 * 8;

function startSettling() {
  const replica = createReplica({ verify: 'none' });
  const { payload, push, order } = replica;
  const digests: string[] = [];
  function settle(sequence: number): void {
    const { reference, digest } = push({ number: 1 + digests.length });
    digests.push(digest);
    order(sequence, reference);
    payload.life.onAppended([reference], sequence);
  }
  const countStored = (): number => digests.filter((digest) => payload.get(digest)).length;
  return { ...replica, settle, countStored };
}

t.test(
  'batch store: settled batches stay while a peer may need them, then while there is room (S7)',
  async (t) => {
    const { settle, countStored, sequences } = startSettling();
    for (let sequence = 1; sequence <= 30; sequence++) settle(sequence);
    t.equal(countStored(), 30, 'and they do not count against their origin');
    sequences.passedByAll = 10;
    settle(31);
    t.equal(countStored(), 31 - sequences.passedByAll, 'a peer may need all later ones');
    sequences.passedByAll = 32;
    settle(32);
    t.equal(countStored(), batchesWithRoom);
  },
);

t.test('batch store: an old batch is deleted when all peers have passed it', async (t) => {
  const { payload, settle, countStored, sequences, bufferPool } = startSettling();
  sequences.passedByAll = 100;
  for (const sequence of [1, rememberedSequences]) settle(sequence);
  t.equal(countStored(), 2);
  settle(1 + rememberedSequences);
  t.equal(countStored(), 2, 'the core has forgotten the first decision');
  payload.clear();
  t.equal(bufferPool.usedBytes, 0);
});
