/**
 * A seeded random number generator. Each concern uses a stream with a name of its own, so that an
 * additional draw in one stream does not shift the others.
 */
import { createHash } from 'node:crypto';

export class SeededRandom {
  readonly #state: Uint32Array;

  /** `seed`: an integer of up to 64 bits. */
  constructor(seed: bigint, stream: string) {
    const digest = createHash('sha256').update(`${seed} ${stream}`).digest();
    this.#state = Uint32Array.from({ length: 4 }, (_, i) => digest.readUInt32LE(4 * i));
  }

  /** An integer below 2^32 (Chris Doty-Humphrey's sfc32). */
  #nextUint32(): number {
    const state = this.#state;
    const b = state[1]!;
    const c = state[2]!;
    const result = (state[0]! + b + state[3]!++) >>> 0;
    state[0] = b ^ (b >>> 9);
    state[1] = c + (c << 3);
    state[2] = ((c << 21) | (c >>> 11)) + result;
    return result;
  }

  /** 0 ≤ x < 1. */
  next(): number {
    return this.#nextUint32() / 2 ** 32;
  }

  /** An integer from 0 to `limit` − 1. */
  below(limit: number): number {
    return Math.floor(this.next() * limit);
  }

  between(min: number, max: number): number {
    return min + this.next() * (max - min);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)] as T;
  }

  bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) bytes[i] = this.#nextUint32();
    return bytes;
  }
}
