/** Writes files that must survive a power failure once a command has reported them. */
import { rm } from 'node:fs/promises';
import { renameDurably } from '../../base/io/durable-folder.ts';
import { type WriteOptions, writeFileDurably } from '../../base/io/durable-write.ts';
import { earlierKeyFileOf } from '../../orderer/files/identity.ts';
import { findOtherOwner } from './orderer-folder.ts';

/** If root creates a file in the folder of an orderer, it belongs to the orderer's user. */
export function writeDurably(
  path: string,
  content: string | Uint8Array,
  options?: WriteOptions,
): Promise<void> {
  return writeFileDurably(path, content, { ...options, findOwner: findOtherOwner });
}

/** Ends the change of an orderer's key, when all channels list the one in `KEY.next`. */
export async function useNextKey(keyFile: string): Promise<void> {
  await rm(earlierKeyFileOf(keyFile), { force: true });
  await renameDurably(`${keyFile}.next`, keyFile);
}
