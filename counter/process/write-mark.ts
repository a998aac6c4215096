/**
 * Records beside the file `state` how many writes it has had. After a crash, earlier content of the same
 * file is a valid state by itself, and only this mark shows that it lacks the later votes. The mark is an
 * empty file that is renamed:
 *
 *     written-<ID of the state>-<number of writes>
 *
 * It counts only writes that are durable, so a name that lags is no false alarm. That is why no answer has
 * to wait for it, and why its name is never synced.
 */
import { readdirSync, rmSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const namePattern = /^written-([0-9a-f]+)-(\d{1,15})$/;
/** All writes of this time share one rename. */
const delayMs = 10;

/** By the ID of a state: the number of writes that it is known to have had. */
export function readMarkedWrites(folder: string): Map<string, number> {
  const marked = new Map<string, number>();
  for (const name of readdirSync(folder)) {
    const [, id, writes] = namePattern.exec(name) ?? [];
    if (id !== undefined) marked.set(id, Math.max(Number(writes), marked.get(id) ?? 0));
  }
  return marked;
}

/** Call when a new state has durably taken the place of the one that the marks belong to. */
export function removeWriteMarks(folder: string): void {
  for (const name of readdirSync(folder))
    if (namePattern.test(name)) rmSync(join(folder, name), { force: true });
}

export class WriteMark {
  readonly #pathStart: string;
  #path: string | undefined;
  #writes = 0;
  #renames: Promise<void> | undefined;

  constructor(folder: string, stateId: string) {
    this.#pathStart = join(folder, `written-${stateId}-`);
  }

  /** This many writes are durable. */
  advance(writes: number): void {
    this.#writes = writes;
    this.#renames ??= this.#renameUntilCurrent();
  }

  /** Resolves when no rename is due. */
  async flush(): Promise<void> {
    await this.#renames;
  }

  async #renameUntilCurrent(): Promise<void> {
    for (let named = 0; named !== this.#writes;) {
      await sleep(delayMs);
      named = this.#writes;
      const path = `${this.#pathStart}${named}`;
      try {
        await (this.#path === undefined ? writeFile(path, '') : rename(this.#path, path));
        this.#path = path;
      } catch (error) {
        // The counter can go on with a mark that lags, and the next write tries again.
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') this.#path = undefined;
      }
    }
    this.#renames = undefined;
  }
}
