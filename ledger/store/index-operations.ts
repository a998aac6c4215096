/**
 * The loops of the index over all envelopes of a block or a run. Entries are pairs of words
 * (`index-entry.ts`), filters the words of a `BloomFilter`. The addon does the same in a fraction of
 * the time.
 */
import { type NativeStorage, nativeStorage } from '../bulk/native.ts';
import { BloomFilter } from './bloom-filter.ts';
import { keyHigh, keyLow, lowerWord } from './index-entry.ts';

type IndexOperations = Pick<
  NativeStorage,
  'writeEntries' | 'sortEntries' | 'addToFilter' | 'mergeEntries' | 'searchFilters'
>;

export const referenceIndexOperations: IndexOperations = {
  /** `envelopeIds` has an envelope ID, or its first bytes, every `stride` bytes. */
  writeEntries(envelopeIds, stride, blockOffset, entries) {
    for (let at = 0, to = 0; at < envelopeIds.length; at += stride, to += 2) {
      entries[to] = lowerWord(keyLow(envelopeIds, at), blockOffset);
      entries[to + 1] = keyHigh(envelopeIds, at);
    }
  },

  sortEntries({ buffer, byteOffset, length }) {
    new BigUint64Array(buffer, byteOffset, length / 2).sort();
  },

  /** Leaves out the header hashes of earlier formats. */
  addToFilter(words, entries) {
    const filter = new BloomFilter(words);
    for (let at = 0; at < entries.length; at += 2) {
      const low = entries[at]! >>> 23;
      if ((low & 1) === 0) filter.add(entries[at + 1]!, low);
    }
  },

  /**
   * Fills `into` with the entries of all parts, sorted, and adds them to the filter. The block offsets of
   * part i grow by `shifts[i]`.
   */
  mergeEntries(into, filter, shifts, ...parts) {
    let at = 0;
    for (const [i, part] of parts.entries()) {
      into.set(part, at);
      for (const end = at + part.length; at < end; at += 2) into[at]! += shifts[i]!;
    }
    referenceIndexOperations.sortEntries(into);
    referenceIndexOperations.addToFilter(filter, into);
  },

  /** Sets `maybe[i]` to 1 if a filter may contain envelope ID i. */
  searchFilters(envelopeIds, maybe, ...filters) {
    for (const filter of filters.map((words) => new BloomFilter(words))) {
      for (let i = 0; i < maybe.length; i += 1) {
        const low = keyLow(envelopeIds, 32 * i);
        if (filter.has(keyHigh(envelopeIds, 32 * i), low)) maybe[i] = 1;
      }
    }
  },
};

export const indexOperations: IndexOperations = nativeStorage() ?? referenceIndexOperations;
