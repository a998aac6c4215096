/**
 * Reads the system's limit on locked memory. Orderers lock the keys of their connections into
 * memory, so that they are not swapped to disk, and RDMA pins its buffers.
 */
import { readFileSync } from 'node:fs';

/** The keys of a connection take one page. */
const pageKibibytes = 4;
const reservedPages = 12;
/** Bit of CAP_IPC_LOCK: processes with this capability have no limit. */
const ipcLockBit = 14n;

/** Number of bytes that this process may lock. */
export function lockableBytes(
  limits = readFileSync('/proc/self/limits', 'utf8'),
  status = readFileSync('/proc/self/status', 'utf8'),
): number {
  const limit = /^Max locked memory +(\d+)/m.exec(limits)?.[1];
  const capabilities = BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(status)?.[1] ?? '0'}`);
  const isLimited = limit !== undefined && ((capabilities >> ipcLockBit) & 1n) === 0n;
  return isLimited ? Number(limit) : Number.POSITIVE_INFINITY;
}

/** Undefined if the keys can be locked. */
export function lockedMemoryWarning(
  orderers: number,
  ...files: readonly string[]
): string | undefined {
  const bytes = lockableBytes(...files);
  const kibibytesMin = (orderers + reservedPages) * pageKibibytes;
  if (bytes >= kibibytesMin << 10) return undefined;
  return `Warning: only ${bytes} bytes of memory can be locked, so the keys of connections may be swapped to disk. Raise the limit with \`ulimit -l ${kibibytesMin}\`.`;
}
