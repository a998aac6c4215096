/** Names a full disk as the cause for which a channel has stopped or does not open, and the way on. */
import { statfsSync } from 'node:fs';
import { attempt } from '../../../base/attempt.ts';
import { FileError } from '../../files/stored-file.ts';
import { describeError } from '../../observability/log-output.ts';

/** LevelDB's errors have no code of the system, so a disk with less free space counts as full, too. */
const freeBytesMin = 4 << 20;

/**
 * Returns `error` itself if the disk is not full. The result is no `FileError`: a supervisor is to start the orderer
 * again, because that succeeds as soon as there is space.
 */
export function explainFullDisk(error: Error, folder: string): Error {
  if (error instanceof FileError || !(isOutOfSpace(error) || isFull(folder))) return error;
  const remedy = 'enlarge it, or free 100 MB (docs/operations.md, "A full disk")';
  return new Error(`${describeError(error)}. The disk or quota of ${folder} is full: ${remedy}`);
}

function isOutOfSpace(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code, cause } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT' || isOutOfSpace(cause);
}

function isFull(folder: string): boolean {
  const disk = attempt(() => statfsSync(folder));
  // Some network file systems report no size at all.
  return disk !== undefined && disk.blocks > 0 && disk.bavail * disk.bsize < freeBytesMin;
}
