/**
 * A split-block Bloom filter: tells whether a key is certainly absent. Each key sets one bit in
 * each of the eight words of one block, which is half a cache line. A key is 40 bits of a hash, in
 * two parts.
 */

const wordsPerBlock = 8;

export class BloomFilter {
  readonly words: Uint32Array;
  readonly #blocks: number;

  /** Creates a filter over `words`: all 0 for an empty filter, or the words of an existing one. */
  constructor(words: Uint32Array) {
    this.words = words;
    this.#blocks = words.length / wordsPerBlock;
  }

  /**
   * Number of words for a filter with `count` keys. There are many small runs, and each false
   * positive costs a search in one, so small filters have more bits per key. The false positive
   * rate is 0.004 % with 32 bits, 0.02 % with 24, and 0.1 % with 16.
   */
  static wordsFor(count: number): number {
    const bitsPerKey = count < 2 ** 19 ? 32 : count < 2 ** 22 ? 24 : 16;
    return wordsPerBlock * Math.max(1, Math.ceil((count * bitsPerKey) / (32 * wordsPerBlock)));
  }

  add(high: number, low: number): void {
    const { words } = this;
    const key = mix(high, low);
    const at = this.#blockOf(high);
    // Unrolled, here and below: a loop takes four times as long.
    words[at] = words[at]! | (1 << bitIndex(key, 0x9e3779b1));
    words[at + 1] = words[at + 1]! | (1 << bitIndex(key, 0x7feb352d));
    words[at + 2] = words[at + 2]! | (1 << bitIndex(key, 0x846ca68b));
    words[at + 3] = words[at + 3]! | (1 << bitIndex(key, 0xc2b2ae35));
    words[at + 4] = words[at + 4]! | (1 << bitIndex(key, 0x27d4eb2f));
    words[at + 5] = words[at + 5]! | (1 << bitIndex(key, 0x165667b1));
    words[at + 6] = words[at + 6]! | (1 << bitIndex(key, 0xd3a2646d));
    words[at + 7] = words[at + 7]! | (1 << bitIndex(key, 0xfd7046c5));
  }

  has(high: number, low: number): boolean {
    const { words } = this;
    const key = mix(high, low);
    const at = this.#blockOf(high);
    // Nine of ten absent keys fail one of the first four words, so this branch is well predicted.
    const first =
      (words[at]! >>> bitIndex(key, 0x9e3779b1)) &
      (words[at + 1]! >>> bitIndex(key, 0x7feb352d)) &
      (words[at + 2]! >>> bitIndex(key, 0x846ca68b)) &
      (words[at + 3]! >>> bitIndex(key, 0xc2b2ae35));
    if ((first & 1) === 0) return false;
    const second =
      (words[at + 4]! >>> bitIndex(key, 0x27d4eb2f)) &
      (words[at + 5]! >>> bitIndex(key, 0x165667b1)) &
      (words[at + 6]! >>> bitIndex(key, 0xd3a2646d)) &
      (words[at + 7]! >>> bitIndex(key, 0xfd7046c5));
    return (second & 1) === 1;
  }

  /** Sorted keys fall into ascending blocks, so building a filter writes memory sequentially. */
  #blockOf(high: number): number {
    return wordsPerBlock * Math.floor((high * this.#blocks) / 2 ** 32);
  }
}

/**
 * Mixes both parts. The upper bits of `high` select the block, so the lower ones must determine the
 * bits within it.
 */
function mix(high: number, low: number): number {
  const key = Math.imul(high ^ Math.imul(low, 0x2c1b3c6d), 0x297a2d39);
  return key ^ (key >>> 15);
}

/**
 * The bit that a key sets in one word. Each word has its own odd `factor`, which makes the eight
 * bits independent.
 */
function bitIndex(key: number, factor: number): number {
  return Math.imul(key, factor) >>> 27;
}
