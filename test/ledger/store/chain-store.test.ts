/** When and in which order the store writes the ledger and its tip file. */
import t from 'tap';
import type { SlotValue } from '../../../base/io/dual-slot-file.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { ChainStore, type ChainStoreDependencies } from '../../../ledger/store/chain-store.ts';
import type { Entry } from '../../../ledger/store/segment-entry.ts';
import { makeChain } from '../../support/unsigned-chain.ts';

/** A store with timers that never expire. It notes its writes in `written`. */
function createStore(written: string[]): ChainStore {
  const close = async (): Promise<void> => undefined;
  const none = (): void => undefined;
  return new ChainStore({
    crypto: nodeCrypto,
    chain: {
      close,
      end: { height: 0, hash: '' },
      append: async (rows: Entry[]) => written.push(`blocks ${rows.length}`),
    },
    tip: {
      close,
      value: { height: 0 },
      write: async ({ height }: SlotValue) => written.push(`tip ${height}`),
    },
    index: { close, height: 0, add: none, markDurable: none },
    setTimer: () => none,
    recentBytes: () => 1 << 20,
  } as unknown as ChainStoreDependencies);
}

t.test('chain store: updates the tip file only after the blocks are durable (M35)', async (t) => {
  const written: string[] = [];
  const store = createStore(written);
  for (const block of makeChain(3)) store.append(block);
  await store.close();
  t.strictSame(written, ['blocks 3', 'tip 3']);
  t.equal(store.durableHeight, 3);
});

t.test('chain store: many small blocks are written without waiting for the timer', async (t) => {
  const written: string[] = [];
  const store = createStore(written);
  for (const block of makeChain(100)) store.append(block);
  t.strictSame(written, ['blocks 96']);
  await store.close();
  t.strictSame(written, ['blocks 96', 'tip 96', 'blocks 4', 'tip 100']);
});

t.test('chain store: a write that is asked for does not wait for the timer either', async (t) => {
  const written: string[] = [];
  const store = createStore(written);
  store.writeNow();
  for (const block of makeChain(3)) store.append(block);
  store.writeNow();
  t.strictSame(written, ['blocks 3']);
  await store.close();
});
