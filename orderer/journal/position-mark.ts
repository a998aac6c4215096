/**
 * Records outside of the journal how far it has been written. An older version of a segment is a valid
 * journal by itself, and only this mark shows that it lacks the later votes. The mark is an empty file
 * that is renamed:
 *
 *     journal-<serial number of the segment>-<number of the group>
 *
 * It names only groups that are durable, so a name that lags is no false alarm. That is why no vote has
 * to wait for the mark, and why its name is never synced.
 */
import type { Folder } from '../../base/io/disk.ts';
import type { Stamp } from './group.ts';

export type PositionMarkOptions = {
  /** It may hold other files, too. */
  readonly folder: Folder;
  /** Calls `action` after a delay. Returns a function that cancels it. */
  readonly setTimer: (action: () => void, delayMs: number) => () => void;
  /** The mark could not be renamed. It keeps its name until the next attempt. */
  readonly onError: (error: Error) => void;
};

/** All writes of this time share one rename, which would otherwise take CPU time from each vote. */
const delayMs = 10;
const namePattern = /^journal-(\d{1,10})-(\d{1,10})$/;

const nameOf = ({ serial, group }: Stamp): string => `journal-${serial}-${group}`;

export const compareStamps = (a: Stamp, b: Stamp): number =>
  a.serial - b.serial || a.group - b.group;

/** The newest first. */
export async function readMarkedGroups(folder: Folder): Promise<Stamp[]> {
  const stamps = (await folder.list()).flatMap((name) => {
    const [, serial, group] = namePattern.exec(name) ?? [];
    return group === undefined ? [] : { serial: Number(serial), group: Number(group) };
  });
  return stamps.sort((a, b) => compareStamps(b, a));
}

export class PositionMark {
  /** The group that the mark named at the start; undefined if there was no mark. */
  readonly found: Stamp | undefined;
  readonly #options: PositionMarkOptions;
  #name: string | undefined;
  #lastGroup: (() => Stamp) | undefined;
  #cancelTimer: (() => void) | undefined;
  #renames = Promise.resolve();
  #hasFailed = false;

  private constructor(options: PositionMarkOptions, found: Stamp | undefined) {
    this.#options = options;
    this.found = found;
    this.#name = found && nameOf(found);
  }

  static async open(options: PositionMarkOptions): Promise<PositionMark> {
    // A copy that was written over the folder has added an earlier mark.
    const [newest, ...earlier] = await readMarkedGroups(options.folder);
    for (const stamp of earlier) await options.folder.remove(nameOf(stamp));
    return new PositionMark(options, newest);
  }

  /** Follows a journal from now on. `lastGroup` returns its newest durable group. */
  follow(lastGroup: () => Stamp): Promise<void> {
    this.#lastGroup = lastGroup;
    return this.flush();
  }

  /** Call after each durable write. */
  onWritten(): void {
    this.#cancelTimer ??= this.#options.setTimer(() => void this.flush(), delayMs);
  }

  /** Resolves when the mark names the newest durable group, or the attempt has failed. */
  flush(): Promise<void> {
    this.#cancelTimer?.();
    // No timer starts until this rename has begun. Otherwise renames would queue up at a disk that hangs.
    this.#cancelTimer = () => {};
    this.#renames = this.#renames.then(() => this.#rename());
    return this.#renames;
  }

  /** The last flush. It writes a lost mark again, because the journal may have been replaced at the same time. */
  async close(): Promise<void> {
    await this.flush();
    if (this.#name === undefined) await this.flush();
  }

  async #rename(): Promise<void> {
    const { folder, onError } = this.#options;
    const name = nameOf(this.#lastGroup!());
    this.#cancelTimer = undefined;
    try {
      if (this.#name === undefined) {
        await folder.make();
        await (await folder.open(name, 'w+')).close();
      } else if (name !== this.#name) await folder.rename(this.#name, name);
      this.#name = name;
      this.#hasFailed = false;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') this.#name = undefined;
      if (!this.#hasFailed) onError(error as Error);
      this.#hasFailed = true;
    }
  }
}
