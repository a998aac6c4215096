/**
 * Warns of a low limit on locked memory. Orderers lock the keys of their connections into memory, so that
 * they are not swapped to disk.
 */
import { machine } from '../../base/limits/machine.ts';

/** The keys of a connection take one page. */
const pageKibibytes = 4;
const reservedPages = 12;

/** Undefined if the keys can be locked. */
export function lockedMemoryWarning(
  orderers: number,
  bytes = machine.lockableBytes,
): string | undefined {
  const kibibytesMin = (orderers + reservedPages) * pageKibibytes;
  if (bytes >= kibibytesMin << 10) return undefined;
  return `Warning: only ${bytes} bytes of memory can be locked, so the keys of connections may be swapped to disk. Raise the limit with \`ulimit -l ${kibibytesMin}\`.`;
}
