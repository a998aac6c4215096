/** Replaces LevelDB in tests on a simulated disk. A power failure undoes any of the unsynced writes. */
import type { OpenDatabase } from '../../ledger/store/level-database.ts';
import type { Change } from '../../ledger/store/record-keys.ts';
import type { SeededRandom } from './seeded-random.ts';

export class MemoryDatabase {
  #values = new Map<string, string>();
  #writes: (readonly Change[])[] = [];
  #syncedWrites = 0;

  clear(): void {
    [this.#values, this.#writes, this.#syncedWrites] = [new Map(), [], 0];
  }

  /** Loses the newest writes, or single ones before them, as the log of LevelDB can. */
  cutPower(random: SeededRandom): void {
    const end = this.#syncedWrites + random.below(this.#writes.length - this.#syncedWrites + 1);
    const kept = this.#writes
      .slice(0, end)
      .filter((_, i) => i < this.#syncedWrites || random.chance(0.9));
    this.clear();
    for (const changes of kept) this.#apply(changes, true);
  }

  #apply(changes: readonly Change[], isSynced: boolean): void {
    for (const { key, value } of changes) {
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, value);
    }
    this.#writes.push(changes);
    if (isSynced) this.#syncedWrites = this.#writes.length;
  }

  /** Each write takes effect after `beforeWrite` has resolved. */
  opener(beforeWrite: () => Promise<void> = async () => {}): OpenDatabase {
    return async (isCleared) => {
      if (isCleared) this.clear();
      return {
        checked: Promise.resolve(),
        getMany: async (keys) => keys.map((key) => this.#values.get(key)),
        getSync: (key) => this.#values.get(key),
        range: async (from, to, limit) =>
          [...this.#values]
            .filter(([key]) => key >= from && key < to)
            .sort(([a], [b]) => (a < b ? -1 : 1))
            .slice(0, limit),
        write: (changes, isSynced) => beforeWrite().then(() => this.#apply(changes, isSynced)),
        reclaim: async () => {},
        readFilesAgain: async () => {},
        close: async () => {},
      };
    };
  }
}
