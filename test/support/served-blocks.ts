/** Lets a fake orderer serve the blocks of a test, which may cut them back as a restore does. */
import { oncePerObject } from '../../base/per-object.ts';
import { copyAtOrderer } from './certified-block.ts';
import type { FakeChannel } from './fake-port.ts';
import { scannedRecords } from './scanned-records.ts';

let ordererCount = 0;

/** Each call serves other valid certificates. Below `channel.oldest`, only the blocks in `kept` are served. */
export function serveBlocks(
  channel: FakeChannel,
  blocks: readonly Uint8Array[],
  kept: readonly number[] = [0],
): void {
  const index = ordererCount++;
  const copy = oncePerObject((block: Uint8Array) => copyAtOrderer(block, index));
  const records = scannedRecords(
    () => blocks.map(copy),
    () => channel.oldest,
  );
  const isPruned = (number: number): boolean => number < channel.oldest && !kept.includes(number);
  const replaced: Partial<FakeChannel> = {
    ...records,
    record: async (number) => (isPruned(number) ? { kind: 'pruned' } : records.record(number)),
    async block(number) {
      const bytes = blocks[number];
      if (bytes === undefined) return { kind: 'missing' };
      return isPruned(number) ? { kind: 'pruned' } : { kind: 'block', bytes: copy(bytes) };
    },
  };
  Object.assign(channel, replaced);
  Object.defineProperty(channel, 'height', { get: () => blocks.length });
}
