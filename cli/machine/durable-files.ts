/** Writes files that must survive a power failure once a command has reported them. */
import { type WriteOptions, writeFileDurably } from '../../base/io/durable-write.ts';
import { findOtherOwner } from './orderer-folder.ts';

/** If root creates a file in the folder of an orderer, it belongs to the orderer's user. */
export function writeDurably(
  path: string,
  content: string | Uint8Array,
  options?: WriteOptions,
): Promise<void> {
  return writeFileDurably(path, content, { ...options, findOwner: findOtherOwner });
}
