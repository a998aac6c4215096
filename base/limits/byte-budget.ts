/** Bounds the memory of many items together. Above the limit, the oldest ones are evicted. */
export class ByteBudget<Item> {
  readonly #bytesMax: number;
  readonly #onEvict: (item: Item) => void;
  /** Oldest first. */
  readonly #sizes = new Map<Item, number>();
  #bytes = 0;

  constructor(bytesMax: number, onEvict: (item: Item) => void) {
    this.#bytesMax = bytesMax;
    this.#onEvict = onEvict;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds an item, or changes its size and keeps its age. The item itself may be evicted. */
  set(item: Item, bytes: number): void {
    this.#bytes += bytes - (this.#sizes.get(item) ?? 0);
    this.#sizes.set(item, bytes);
    if (this.#bytes <= this.#bytesMax) return;
    for (const oldest of this.#sizes.keys()) {
      if (this.#bytes <= this.#bytesMax) return;
      this.delete(oldest);
      this.#onEvict(oldest);
    }
  }

  delete(item: Item): void {
    this.#bytes -= this.#sizes.get(item) ?? 0;
    this.#sizes.delete(item);
  }
}
