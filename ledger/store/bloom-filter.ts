/**
 * A split-block Bloom filter: tells whether a key is certainly absent. Each key sets one bit in
 * each of the eight words of one block, which is half a cache line. A key is 40 bits of a hash, in
 * two parts. The addon has the loops over many keys (`index-operations.ts`).
 */

/** Each word of a block has its own odd factor, which makes the eight bits independent. */
const factors = [
  0x9e3779b1, 0x7feb352d, 0x846ca68b, 0xc2b2ae35, 0x27d4eb2f, 0x165667b1, 0xd3a2646d, 0xfd7046c5,
];
const wordsPerBlock = factors.length;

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
    const bitsPerKey = count < 2 ** 23 ? 32 : count < 2 ** 25 ? 24 : 16;
    return wordsPerBlock * Math.max(1, Math.ceil((count * bitsPerKey) / (32 * wordsPerBlock)));
  }

  add(high: number, low: number): void {
    const key = mix(high, low);
    const at = this.#blockOf(high);
    for (let word = 0; word < wordsPerBlock; word += 1) this.words[at + word]! |= bitOf(key, word);
  }

  has(high: number, low: number): boolean {
    const key = mix(high, low);
    const at = this.#blockOf(high);
    return factors.every((_, word) => (this.words[at + word]! & bitOf(key, word)) !== 0);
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

/** The bit that a key sets in one word of its block. */
function bitOf(key: number, word: number): number {
  return 1 << (Math.imul(key, factors[word]!) >>> 27);
}
