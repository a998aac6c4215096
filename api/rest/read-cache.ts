/** Caches for values by block number, which share one limit of memory among all channels. */
import { isProblem, type Problem } from '../http/errors.ts';
import { ByteBudget } from '../limits/byte-budget.ts';

type Entry = { readonly bytes: number; readonly forget: () => void };

export type CacheLimit = ByteBudget<Entry>;

/** Above the limit, the entries that were used least recently are forgotten. */
export const createCacheLimit = (bytesMax: number): CacheLimit =>
  new ByteBudget(bytesMax, (entry) => entry.forget());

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
      this.#limit.delete(entry);
      this.#limit.set(entry, entry.bytes);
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
    for (const entry of this.#entries.values()) this.#limit.delete(entry);
    this.#entries.clear();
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
    this.#limit.set(entry, entry.bytes);
    return value;
  }
}
