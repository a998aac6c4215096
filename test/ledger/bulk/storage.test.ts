/** Compares the addon's loops for the store and the journal with their references. */
import t from 'tap';
import { nativeStorage } from '../../../ledger/bulk/native.ts';
import { referenceIndexOperations } from '../../../ledger/store/index-operations.ts';
import { referenceCopyIntoSectors } from '../../../orderer/journal/group.ts';
import { Random } from './fixtures.ts';

const native = nativeStorage()!;
const random = new Random(1);
const isSame = (a: ArrayBufferView, b: ArrayBufferView): boolean =>
  Buffer.from(a.buffer, a.byteOffset, a.byteLength).equals(
    Buffer.from(b.buffer, b.byteOffset, b.byteLength),
  );

t.test('storage: bytes are copied into sectors as by the reference', async (t) => {
  for (let run = 0; run < 50; run++) {
    const [bytes, offset] = [random.bytes(random.below(5_000)), 8 * random.below(514)];
    const [ours, theirs] = [new Uint8Array(4_096), new Uint8Array(4_096)];
    const copied = native.copyIntoSectors(bytes, ours, offset, 512, 8);
    t.ok(
      copied === referenceCopyIntoSectors(bytes, theirs, offset, 512, 8) && isSame(ours, theirs),
    );
  }
});

t.test('storage: entries and filters of the index are those of the reference', async (t) => {
  for (const count of [0, 1, 2, 17, 500, 40_000]) {
    for (const sharedBytes of [0, 2, 5]) {
      const envelopeIds = random.bytes(32 * count);
      // A client can choose IDs that begin alike. The first one is elsewhere.
      for (let at = 32; at < envelopeIds.length; at += 32)
        envelopeIds.fill(255, at, at + sharedBytes);
      const others = random.bytes(32 * count);
      const [ours, theirs] = [native, referenceIndexOperations].map((operations) => {
        const entries = new Uint32Array(2 * count);
        operations.writeEntries(envelopeIds, 32, count % 1_000, entries);
        if (count > 1) entries[2]! |= 1 << 23; // a header hash
        operations.sortEntries(entries);
        const filter = new Uint32Array(8 * Math.ceil((1 + count) / 50));
        operations.addToFilter(filter, entries);
        const maybe = new Uint8Array(2 * count);
        const searched = Buffer.concat([envelopeIds, others]);
        operations.searchFilters(searched, maybe, new Uint32Array(8), filter);
        const [merged, mergedFilter] = [new Uint32Array(4 * count), new Uint32Array(filter.length)];
        operations.mergeEntries(merged, mergedFilter, Uint32Array.of(9, 0), entries, entries);
        return [entries, filter, maybe, merged, mergedFilter];
      });
      t.ok(
        ours!.every((array, i) => isSame(array, theirs![i]!)),
        `${count}, ${sharedBytes}`,
      );
    }
  }
});

t.test('storage: the addon refuses arguments that do not fit', async (t) => {
  const [bytes, words] = [new Uint8Array(64), new Uint32Array(8)];
  t.throws(() => native.writeEntries(bytes, 32, 0, words), RangeError);
  t.throws(() => native.writeEntries(bytes.subarray(0, 16), 4, 0, words), RangeError);
  t.throws(() => native.sortEntries(words.subarray(1, 3)), RangeError);
  t.throws(() => native.addToFilter(words.subarray(0, 0), words), RangeError);
  t.throws(() => native.mergeEntries(words, words, Uint32Array.of(0, 0), words, words), RangeError);
  t.throws(() => native.mergeEntries(words, words, Uint32Array.of(0, 0), words), TypeError);
  t.throws(() => native.searchFilters(bytes, new Uint8Array(3), words), RangeError);
  t.throws(() => native.copyIntoSectors(bytes, bytes, 0, 512, 8), RangeError);
  t.throws(() => native.copyIntoSectors(bytes, bytes, 0, 0, 0), RangeError);
});
