/**
 * Finds out whether a followed log has lines that the command will not read.
 *
 * The command takes the order of rotated files from their names, which is a guess. Say that it was stopped in `app.log`,
 * and finds that file again as `app.2.log`. It then goes on with the new `app.log`, and would pass over `app.1.log` in
 * silence. So it is silent only where something shows that no file lay between the two: the events of the folder, the
 * numbers or dates in the names, or the time at which the second was created. A file that fails a check is reported and
 * not read, because an ordered line cannot be taken back.
 */
import { type FSWatcher, watch } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { isSameFile, locateLog, type RotatedFile } from './rotated-files.ts';
import { areConsecutive, splitAtDate } from './rotated-names.ts';

/** A program that is told of a rotation creates its next file within this time. */
export const reopenMs = 10_000;
const periodsMs = { hour: 3_600_000, day: 86_400_000 };

/** Counts how often a file leaves or gets a path. The kernel keeps these events while the command is held up. */
class NameWatch {
  readonly path: string;
  events = 0;
  /** True if another name of the folder has come or gone between the first two events. */
  isInterrupted = false;
  readonly #watcher: FSWatcher | undefined;

  constructor(path: string) {
    this.path = path;
    const onEvent = (event: string, name: string | null): void => {
      if (event !== 'rename') return;
      if (name === basename(path)) this.events++;
      else if (this.events === 1) this.isInterrupted = true;
    };
    // Without events, as on a network file system, nothing counts as seen.
    this.#watcher = attempt(() => watch(dirname(path), { persistent: false }, onEvent));
    this.#watcher?.on('error', () => {});
  }

  close(): void {
    this.#watcher?.close();
  }
}

/** Watches the path of a log and, if that is a link, the file to which it leads. */
export class PathWatch {
  readonly #named: NameWatch;
  #linked: NameWatch | undefined;
  #hasSeenFile = false;

  constructor(path: string) {
    this.#named = new NameWatch(resolve(path));
  }

  /** `isAtPath`: whether the followed file is at the path now. */
  restart(isAtPath: boolean): void {
    this.#hasSeenFile = isAtPath;
    const { dir, base, linked } = locateLog(this.#named.path);
    const target = join(dir, linked ?? base);
    if (target !== this.#linked?.path) {
      this.#linked?.close();
      this.#linked = target === this.#named.path ? undefined : new NameWatch(target);
    }
    for (const each of [this.#named, this.#linked])
      if (each !== undefined) [each.events, each.isInterrupted] = [0, false];
  }

  /** True if that file has left the path since then, and no more than one other has come. */
  get hasSeenOneRotation(): boolean {
    const [named, linked] = [this.#named.events, this.#linked?.events ?? 0];
    if (!this.#hasSeenFile || named > 2 || linked > 2) return false;
    // A link is either removed and made again, or replaced in one event by one with another name.
    const isLink = this.#linked !== undefined && locateLog(this.#named.path).linked !== undefined;
    return named + linked > 0 && !(isLink && named === 2 && this.#named.isInterrupted);
  }

  close(): void {
    this.#named.close();
    this.#linked?.close();
  }
}

/** A rotated file, or the one at the path of the log. `bornMs`: 0 if it is not known. */
export type NextFile = Pick<RotatedFile, 'path' | 'name' | 'inode' | 'bornMs'> & {
  readonly counter?: number | undefined;
  /** For a file that is copied and truncated, and so older than its lines: a time since which it was not rotated. */
  readonly truncatedByMs?: number | undefined;
};

/** The step from a file that is read to its end to the one that its name suggests as the next. */
type Step = {
  /** All files beside the log that may be rotated ones, with the oldest first. */
  readonly rotated: readonly RotatedFile[];
  /** Undefined if the file has left the folder. */
  readonly from: RotatedFile | undefined;
  readonly to: NextFile;
  /** Files that were last changed by this time have nothing new. */
  readonly modifiedMs: number;
};

/** Why this step may pass over a file. Undefined if it is shown not to. */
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
  const isRising =
    from.counter === undefined ||
    counter < (to.counter ?? 0) ||
    lower.some((file) => file.modifiedMs < Math.min(modifiedMs, from.modifiedMs));
  if (isRising)
    return (areConsecutive(from.name, to.name) ?? wasBegunAtEnd(from, to))
      ? undefined
      : `nothing shows that no file lay between ${from.path} and ${to.path}`;
  for (let missing = counter - 1; missing > (to.counter ?? 0); missing--)
    if (!lower.some((file) => file.counter === missing))
      return `the rotated file with the number ${missing} is gone, and came after ${from.path}`;
  return undefined;
}

/** True if the second file was begun when the first was rotated, or before another name was due. */
function wasBegunAtEnd(from: RotatedFile, { bornMs, truncatedByMs }: NextFile): boolean {
  const begunMs = truncatedByMs ?? bornMs;
  if (begunMs === 0) return false;
  const { period } = splitAtDate(from.name) ?? {};
  const isOnDay = (day: number): boolean => period?.unit === 'day' && dayOf(begunMs) === day;
  if (!from.isCompressed)
    return begunMs <= from.changedMs + reopenMs || isOnDay(dayOf(from.changedMs));
  // With `delaycompress`, the next rotation has made this file. So only its last line and its name say when it ended.
  const gapMsMax = period ? periodsMs[period.unit] / 2 : reopenMs;
  return begunMs <= from.modifiedMs + gapMsMax || isOnDay(period?.count ?? Number.NaN);
}

/** The days since 1970, in the time zone of this machine. */
const dayOf = (ms: number): number =>
  Math.floor((ms - 60_000 * new Date(ms).getTimezoneOffset()) / periodsMs.day);

/** As `findPassedFile`, for the first file with a line. `inode`: that of the file without one that was at the path. */
export function findFileBeforeFirst(
  { rotated, to, modifiedMs }: Omit<Step, 'from'>,
  inode: string,
): string | undefined {
  const isStill = (file: NextFile) => isSameFile({ inode, modifiedMs }, file.inode, file.bornMs);
  if (isStill(to)) return undefined;
  const passed = rotated.find(
    (file) => !file.isNumbered && /\d/.test(file.name) && file.modifiedMs >= modifiedMs,
  );
  if (passed !== undefined) return `${passed.path} may be an earlier file of this log`;
  const from = rotated.findLast((file) => file.isNumbered && file.modifiedMs < modifiedMs);
  // The empty file may have been rotated. Otherwise an older one must lead to this one.
  if (from !== undefined) return findPassedFile({ rotated, from, to, modifiedMs });
  return inode === '' ? undefined : 'the file that was there at the first start is gone';
}
