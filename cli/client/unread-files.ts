/**
 * Finds out whether a followed log has lines that the command will not read.
 *
 * The command takes the order of rotated files from their names, which is a guess. Say that it was stopped in `app.log`,
 * and finds that file again as `app.2.log`. It then goes on with the new `app.log`, and would pass over `app.1.log` in
 * silence. So the guess is checked against what can be known: the events of the folder, the times of the files, and
 * gaps in their numbers. A file that fails a check is reported and not read, because an ordered line cannot be taken back.
 */
import { type FSWatcher, realpathSync, watch } from 'node:fs';
import { parse } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import type { RotatedFile } from './rotated-files.ts';

/** Counts how often a file leaves or gets a path. The kernel keeps these events while the command is held up. */
export class PathWatch {
  readonly #watcher: FSWatcher | undefined;
  /** Undefined until the followed file was seen at the path. */
  #events: number | undefined;

  constructor(path: string) {
    const { dir, base } = parse(attempt(() => realpathSync(path)) ?? path);
    const onEvent = (event: string, name: string | null): void => {
      if (event === 'rename' && name === base && this.#events !== undefined) this.#events++;
    };
    // Without events, as on a network file system, nothing counts as seen.
    this.#watcher = attempt(() => watch(dir || '.', { persistent: false }, onEvent));
    this.#watcher?.on('error', () => {});
  }

  /** `isAtPath`: whether the followed file is at the path now. */
  restart(isAtPath: boolean): void {
    this.#events = isAtPath ? 0 : undefined;
  }

  /** True if that file has left the path since then, and no more than one other has come. */
  get hasSeenOneRotation(): boolean {
    return this.#events === 1 || this.#events === 2;
  }

  close(): void {
    this.#watcher?.close();
  }
}

/** The step from a file that is read to its end to the one that its name suggests as the next. */
type Step = {
  /** All files beside the log that may be rotated ones, with the oldest first. */
  readonly rotated: readonly RotatedFile[];
  /** Undefined if the file has left the folder. */
  readonly from: RotatedFile | undefined;
  /** Undefined for the file at the path of the log. */
  readonly to: RotatedFile | undefined;
  /** Files that were last changed by this time have nothing new. */
  readonly modifiedMs: number;
};

/** Why this step may pass over a file. Undefined if nothing suggests that. */
export function findPassedFile({ rotated, from, to, modifiedMs }: Step): string | undefined {
  if (from === undefined)
    return 'the file that was read has left the folder, so later ones may have left it too';
  const isNewer = (file: RotatedFile) =>
    file.modifiedMs > Math.max(modifiedMs, from.modifiedMs) &&
    // Files are compressed from the oldest on, and some programs then set the time.
    (from.isCompressed || !file.isCompressed);
  const relatives = rotated.filter(({ scheme }) => scheme === from.scheme);
  const later = relatives.slice(relatives.findIndex(({ path }) => path === from.path));
  const passed = rotated.find(
    (file) =>
      (file.isNumbered || relatives.includes(file)) && !later.includes(file) && isNewer(file),
  );
  if (passed !== undefined)
    return `${passed.path} is newer than ${from.path}, although its name does not say so`;
  const { counter = 0 } = from;
  const lower = relatives.filter((file) => (file.counter ?? counter) < counter);
  // If a file with a lower number is older, the numbers rise with time, and none of them is expected.
  if (lower.some((file) => file.modifiedMs < Math.min(modifiedMs, from.modifiedMs)))
    return undefined;
  for (let missing = counter - 1; missing > (to?.counter ?? 0); missing--)
    if (!lower.some((file) => file.counter === missing))
      return `the rotated file with the number ${missing} is gone, and came after ${from.path}`;
  return undefined;
}
