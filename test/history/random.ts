/** Choices that a seed repeats. */
import { createHash } from 'node:crypto';

export class Random {
  readonly #seed: string;
  #count = 0;

  constructor(seed: string) {
    this.#seed = seed;
  }

  /** An integer from `min` to `max`, both included. */
  between(min: number, max: number): number {
    const digest = createHash('sha256')
      .update(`${this.#seed} ${this.#count++}`)
      .digest();
    return min + (digest.readUIntBE(0, 6) % (max - min + 1));
  }

  isOneIn(count: number): boolean {
    return this.between(1, count) === 1;
  }

  /** `items` must not be empty. */
  pick<Item>(items: readonly Item[]): Item {
    return items[this.between(0, items.length - 1)] as Item;
  }

  shuffle<Item>(items: readonly Item[]): Item[] {
    const rest = [...items];
    return items.flatMap(() => rest.splice(this.between(0, rest.length - 1), 1));
  }
}
