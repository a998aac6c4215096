/** Tells whether something is mounted on a folder. Device numbers would miss a bind mount within one file system. */
import { readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';

/** The kernel writes spaces, tabs, line breaks and backslashes in a path as three octal digits. */
const unescapePath = (path: string): string =>
  path.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)));

/** False for a symbolic link to a mount point, and where `/proc` is missing. */
export function isMountPoint(folder: string): boolean {
  const path = attempt(() => join(realpathSync(dirname(folder)), basename(folder)));
  const mounts = attempt(() => readFileSync('/proc/self/mounts', 'utf8')) ?? '';
  return mounts.split('\n').some((line) => unescapePath(line.split(' ')[1] ?? '') === path);
}
