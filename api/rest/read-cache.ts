/** Caches for values by block number, which share one limit of memory among all channels. */
import { isProblem, type Problem } from '../http/errors.ts';

type Entry = { readonly bytes: number; readonly forget: () => void };

/** Above the limit, the entries that were used least recently are forgotten. */
export class CacheLimit {
  readonly #bytesMax: number;
  readonly #entries = new Set<Entry>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  use(entry: Entry): void {
    if (!this.#entries.delete(entry)) this.#bytes += entry.bytes;
    this.#entries.add(entry);
    for (const oldest of this.#entries) {
      if (this.#bytes <= this.#bytesMax) break;
      this.remove(oldest);
    }
  }

  remove(entry: Entry): void {
    if (this.#entries.delete(entry)) this.#bytes -= entry.bytes;
    entry.forget();
  }
}

/** Reads of the same number at the same time share one `load`. Problems are not kept. */
export class ReadCache<T extends object> {
  readonly #limit: CacheLimit;
  readonly #load: (number: number) => Promise<T | Problem>;
  readonly #bytesOf: (value: T) => number;
  readonly #entries = new Map<number, Entry & { readonly value: T }>();
  readonly #pendingReads = new Map<number, Promise<T | Problem>>();

  constructor(
    limit: CacheLimit,
    load: (number: number) => Promise<T | Problem>,
    bytesOf: (value: T) => number,
  ) {
    this.#limit = limit;
    this.#load = load;
    this.#bytesOf = bytesOf;
  }

  read(number: number): Promise<T | Problem> {
    const entry = this.#entries.get(number);
    if (entry !== undefined) {
      this.#limit.use(entry);
      return Promise.resolve(entry.value);
    }
    let reading = this.#pendingReads.get(number);
    if (reading === undefined) {
      reading = this.#insert(number).finally(() => this.#pendingReads.delete(number));
      this.#pendingReads.set(number, reading);
    }
    return reading;
  }

  clear(): void {
    for (const entry of this.#entries.values()) this.#limit.remove(entry);
  }

  async #insert(number: number): Promise<T | Problem> {
    const value = await this.#load(number);
    if (isProblem(value)) return value;
    const entry = {
      value,
      bytes: this.#bytesOf(value),
      forget: () => this.#entries.delete(number),
    };
    this.#entries.set(number, entry);
    this.#limit.use(entry);
    return value;
  }
}
