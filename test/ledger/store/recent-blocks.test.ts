/** The ring buffer with the newest blocks. */
import t from 'tap';
import { RecentBlocks } from '../../../ledger/store/recent-blocks.ts';

const filled = (length: number, byte: number): Uint8Array => new Uint8Array(length).fill(byte);

t.test('recent blocks: only durable blocks are overwritten, the oldest first', async (t) => {
  const recent = new RecentBlocks(() => 100);
  const held = (): number[] => [0, 1, 2, 3, 4, 5, 6].filter((number) => recent.has(number));
  const add = (number: number, length: number) => recent.add(number, [filled(length, number)]);
  for (const number of [0, 1, 2, 3]) t.strictSame(add(number, 30), filled(30, number));
  t.strictSame(held(), [0, 1, 2]);
  recent.markDurable(4);
  add(4, 40);
  t.strictSame(held(), [2, 4]);
  t.strictSame([recent.get(2), recent.get(4)], [filled(30, 2), filled(40, 4)]);
  recent.markDurable(5);
  add(5, 100);
  t.strictSame(held(), [5]);
  recent.markDurable(6);
  add(6, 10);
  t.strictSame(held(), [6]);
});

t.test('recent blocks: a block outlives an earlier one with its number', async (t) => {
  const recent = new RecentBlocks(() => 100);
  recent.add(0, [filled(50, 1)]);
  recent.add(0, [filled(50, 2)]);
  recent.markDurable(1);
  recent.add(1, [filled(50, 3)]);
  t.strictSame([recent.get(0), recent.get(1)], [filled(50, 2), filled(50, 3)]);
});

t.test('recent blocks: the ring follows its limit, and spoils no block that waits', async (t) => {
  let bytesMax = 100;
  const recent = new RecentBlocks(() => bytesMax);
  const waiting = recent.add(0, [filled(60, 1)]);
  bytesMax = 50;
  recent.add(1, [filled(30, 2)]);
  t.strictSame([waiting, recent.get(0), recent.get(1)], [filled(60, 1), undefined, filled(30, 2)]);
  bytesMax = 100;
  recent.add(2, [filled(60, 3)]);
  t.strictSame([recent.get(1), recent.get(2)], [filled(30, 2), filled(60, 3)]);
});
