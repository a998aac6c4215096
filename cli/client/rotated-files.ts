/** Finds the files that the rotations of a log file have left beside it. */
import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import { join, parse } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { type Extent, LogFile } from './log-file.ts';

export type RotatedFile = {
  readonly path: string;
  readonly inode: string;
  readonly size: number;
  readonly modifiedMs: number;
  /** The name without its compression. */
  readonly name: string;
  /** That name with # in place of each number. The files of one way of rotating have the same. */
  readonly scheme: string;
  /** True if the name is that of the log with a number or a date appended, and so hardly that of another log. */
  readonly isNumbered: boolean;
  /** The number in a name such as `app.log.2`. Undefined for a date. */
  readonly counter: number | undefined;
  readonly isCompressed: boolean;
};

const compression = /\.(gz|bz2|xz|zst|zip)$/;

/**
 * The files beside `app.log` with names such as `app.log.1`, `app.log-20260105.gz` or `app-3.log`, and the one with
 * this inode whatever its name is. Within a scheme, the oldest comes first.
 */
export function listRotated(path: string, inode: string): RotatedFile[] {
  const { dir, base, name: stem, ext } = parse(attempt(() => realpathSync(path)) ?? path);
  const suffixOf = (name: string, prefix = base) =>
    name.startsWith(prefix) ? name.slice(prefix.length) : '';
  const files = readdirSync(dir || '.').flatMap((entry): RotatedFile[] => {
    const name = entry.replace(compression, '');
    // While a file is being compressed, both exist.
    if (entry === base || (name !== entry && name !== base && existsSync(join(dir, name))))
      return [];
    const isNamedSo =
      /^[._-]/.test(suffixOf(entry)) ||
      (name.endsWith(ext) && /^[._-]\d/.test(suffixOf(name, stem)));
    if (!isNamedSo && inode === '') return [];
    const stats = lstatSync(join(dir, entry), { bigint: true, throwIfNoEntry: false });
    if (!stats?.isFile() || !(isNamedSo || String(stats.ino) === inode)) return [];
    const counter = /^\D*(\d{1,4})\D*$/.exec(suffixOf(name, stem))?.[1];
    return [
      {
        path: join(dir, entry),
        inode: String(stats.ino),
        size: Number(stats.size),
        modifiedMs: Number(stats.mtimeMs),
        name,
        scheme: name.replace(/\d+/g, '#'),
        isNumbered: /^[._-]\d[\d._-]*$/.test(suffixOf(name)),
        counter: counter === undefined ? undefined : Number(counter),
        isCompressed: name !== entry,
      },
    ];
  });
  const { compare } = new Intl.Collator('en', { numeric: true });
  // logrotate counts backwards in `app.log.2`. Dates and other numbers grow with time.
  const directionOf = ({ name }: RotatedFile) => (/^\.\d{1,4}$/.test(suffixOf(name)) ? -1 : 1);
  return files.sort(
    (a, b) =>
      compare(a.scheme, b.scheme) ||
      directionOf(a) - directionOf(b) ||
      directionOf(a) * compare(a.name, b.name),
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

/** Opens the file that has these bytes. The one with this inode is tried first, and then the oldest. */
export async function findRotated(rotated: readonly RotatedFile[], inode: string, extent: Extent) {
  const same = rotated.filter((entry) => entry.inode === inode);
  const numbered = rotated.filter((entry) => entry.isNumbered);
  for (const entry of new Set([...same, ...numbered, ...rotated])) {
    const file = await openRotated(entry);
    if (file && (await file.has(extent))) return { entry, file };
    await file?.close();
  }
  return undefined;
}
