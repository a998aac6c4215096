import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { createBlockReader } from '../../../ledger/store/block-reader.ts';
import type { ChainStore, ChainStoreDependencies } from '../../../ledger/store/chain-store.ts';

/** The index lacks the blocks 3 and 5. The read of the first fails, and the second is lost. */
async function listenForDamage(isClosed: boolean) {
  const [notes, damaged]: [string[], number[]] = [[], []];
  const dependencies = {
    index: { missingBlocks: [3, 5] },
    chain: {
      entries: async (from: number) => (from === 3 ? Promise.reject(new Error('EMFILE')) : []),
      configBlock: async () => undefined,
    },
    onNote: (note: string) => notes.push(note),
  } as unknown as ChainStoreDependencies;
  const store = {
    height: 9,
    damagedBlocks: new Map(),
    isClosed,
    isPruned: () => false,
    fromMemory: () => undefined,
  };
  createBlockReader(dependencies, store as unknown as ChainStore).onDamage((number) =>
    damaged.push(number),
  );
  await nextTurn();
  return { notes, damaged };
}

t.test(
  'block reader: a failed read of an unindexed block is noted, and hides no other',
  async (t) => {
    const { notes, damaged } = await listenForDamage(false);
    t.match(notes.join('\n'), /^block 3 .*not indexed.*: EMFILE$/);
    t.strictSame(damaged, [5]);
    t.strictSame((await listenForDamage(true)).notes, [], 'a closed store rejects all reads');
  },
);
