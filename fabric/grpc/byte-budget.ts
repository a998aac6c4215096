/** Limits the bytes that many owners hold together. Above the limit, the oldest owners are evicted. */

export class ByteBudget<Owner> {
  readonly #bytesMax: number;
  readonly #evict: (owner: Owner) => void;
  /** Owners with bytes, the oldest first. */
  readonly #owners = new Map<Owner, number>();
  #bytes = 0;

  constructor(bytesMax: number, evict: (owner: Owner) => void) {
    this.#bytesMax = bytesMax;
    this.#evict = evict;
  }

  /** All owners together. */
  get bytes(): number {
    return this.#bytes;
  }

  bytesOf(owner: Owner): number {
    return this.#owners.get(owner) ?? 0;
  }

  /** Sets what the owner holds now. */
  set(owner: Owner, bytes: number): void {
    this.#bytes += bytes - this.bytesOf(owner);
    if (bytes === 0) this.#owners.delete(owner);
    else this.#owners.set(owner, bytes);
    if (this.#bytes <= this.#bytesMax) return;
    for (const [oldest, held] of this.#owners) {
      if (this.#bytes <= this.#bytesMax) return;
      this.#owners.delete(oldest);
      this.#bytes -= held;
      this.#evict(oldest);
    }
  }
}
