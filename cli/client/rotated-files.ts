/** Finds the files that the rotations of a log file have left beside it. */
import { existsSync, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { join, type ParsedPath, parse } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { type Extent, inodeAt, LogFile } from './log-file.ts';
import { compareNames, isSameSeries, schemeOf, splitAtDate } from './rotated-names.ts';

export type RotatedFile = {
  readonly path: string;
  readonly inode: string;
  readonly size: number;
  readonly modifiedMs: number;
  /** When it was created. 0 on a file system that does not say. */
  readonly bornMs: number;
  /** When it was last renamed or changed. */
  readonly changedMs: number;
  /** The name without its compression. */
  readonly name: string;
  /** That name with # in place of each number. The files of one way of rotating have the same. */
  readonly scheme: string;
  /** True if the name is that of the log with a date in it or a number appended, and so hardly that of another log. */
  readonly isNumbered: boolean;
  /** The number in a name such as `app.log.2`. Undefined for a date. */
  readonly counter: number | undefined;
  readonly isCompressed: boolean;
};

const compression = /\.(gz|bz2|xz|zst|zip)$/;

/**
 * The folder and the name of the file at a path. If the path is a link to a file of the day, `linked` is the name of that.
 */
export function locateLog(path: string): ParsedPath & { readonly linked: string | undefined } {
  const real = parse(attempt(() => realpathSync(path)) ?? path);
  if (real.base !== parse(path).base) return { ...real, linked: real.base };
  const { ino, nlink = 1n } = statSync(path, { bigint: true, throwIfNoEntry: false }) ?? {};
  const isHardLink = (name: string) =>
    name !== real.base && splitAtDate(name) && inodeAt(join(real.dir, name)) === String(ino);
  return { ...real, linked: nlink > 1n ? readdirSync(real.dir).find(isHardLink) : undefined };
}

/**
 * The files beside `app.log` with names such as `app.log.1`, `app.log-20260105.gz` or `app-3.log`, those before the
 * one to which it is a link, and the one with this inode whatever its name is. Within a scheme, the oldest comes first.
 */
export function listRotated(path: string, inode: string): RotatedFile[] {
  const { dir, base, name: stem, ext, linked } = locateLog(path);
  const currentInode = inodeAt(path);
  const suffixOf = (name: string, prefix = base) =>
    name.startsWith(prefix) ? name.slice(prefix.length) : '';
  const files = readdirSync(dir || '.').flatMap((entry): RotatedFile[] => {
    const name = entry.replace(compression, '');
    // While a file is being compressed, both exist.
    if (entry === base || (name !== entry && name !== base && existsSync(join(dir, name))))
      return [];
    const isOfSeries = linked !== undefined && isSameSeries(name, linked);
    // The next file may be created before the link leads to it.
    if (isOfSeries && compareNames(name, linked) >= 0) return [];
    const isNamedSo =
      isOfSeries ||
      /^[._-]/.test(suffixOf(entry)) ||
      (name.endsWith(ext) && /^[._-]\d/.test(suffixOf(name, stem)));
    if (!isNamedSo && inode === '') return [];
    const stats = lstatSync(join(dir, entry), { bigint: true, throwIfNoEntry: false });
    if (!stats?.isFile() || !(isNamedSo || String(stats.ino) === inode)) return [];
    if (String(stats.ino) === currentInode) return [];
    const date = splitAtDate(name);
    const isDated =
      date !== undefined && (isOfSeries || date.before.slice(0, -1) + date.after === base);
    const counter = /^\D*(\d{1,4})\D*$/.exec(suffixOf(name, stem))?.[1];
    return [
      {
        path: join(dir, entry),
        inode: String(stats.ino),
        size: Number(stats.size),
        modifiedMs: Number(stats.mtimeMs),
        bornMs: Number(stats.birthtimeMs),
        changedMs: Number(stats.ctimeMs),
        name,
        scheme: schemeOf(name),
        isNumbered: isDated || /^[._-]\d[\d._-]*$/.test(suffixOf(name)),
        counter: counter === undefined ? undefined : Number(counter),
        isCompressed: name !== entry,
      },
    ];
  });
  // logrotate counts backwards in `app.log.2`. Dates and other numbers grow with time.
  const directionOf = ({ name }: RotatedFile) => (/^\.\d{1,4}$/.test(suffixOf(name)) ? -1 : 1);
  return files.sort(
    (a, b) =>
      compareNames(a.scheme, b.scheme) ||
      directionOf(a) - directionOf(b) ||
      directionOf(a) * compareNames(a.name, b.name),
  );
}

/** A time, in ms since 1970, that is later than the last change of each numbered file. */
export const timeAfterRotations = (path: string): number =>
  listRotated(path, '')
    .filter(({ isNumbered }) => isNumbered)
    .reduce((latest, { modifiedMs }) => Math.max(latest, modifiedMs + 1), 0);

/** Changes while a rotation is under way. A file that is not numbered may be another log, which grows all the time. */
export const stateOf = (rotated: readonly RotatedFile[]): string =>
  JSON.stringify(
    rotated.map(({ path, inode, size, isNumbered }) => [path, inode, isNumbered && size]),
  );

/** Undefined if the file is gone, or has another compression than gzip. */
export async function openRotated({ path }: RotatedFile): Promise<LogFile | undefined> {
  const isCompressed = path.endsWith('.gz');
  return isCompressed || !compression.test(path) ? LogFile.open(path, { isCompressed }) : undefined;
}

/** The lines of a file that were read, with its inode and the time of its last change then. */
type KnownLines = { readonly extent: Extent; readonly inode: string; readonly modifiedMs: number };

/** A file that was created later has only got the inode of the one that was read. */
export const isSameFile = (
  read: Omit<KnownLines, 'extent'>,
  inode: string,
  bornMs: number,
): boolean => inode === read.inode && bornMs <= read.modifiedMs;

/** Opens the file that has these lines. The one with this inode is tried first, and then the oldest. */
export async function findRotated(rotated: readonly RotatedFile[], read: KnownLines) {
  const same = rotated.filter(
    ({ inode, bornMs, isCompressed }) => !isCompressed && isSameFile(read, inode, bornMs),
  );
  const numbered = rotated.filter((entry) => entry.isNumbered);
  for (const entry of new Set([...same, ...numbered, ...rotated])) {
    const file = await openRotated(entry);
    if (file && (await file.has(read.extent))) return { entry, file };
    await file?.close();
  }
  return undefined;
}
