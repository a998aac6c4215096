/**
 * The transparency log in a backup. Its Merkle tree follows from the blocks, unless the first ones are pruned. Then
 * the backup holds the start from which the tree can be built, because after a restore no orderer may have one.
 */
import { diskFolder } from '../../base/io/disk.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { StoredTree } from '../../proofs/log/stored-tree.ts';
import { DamagedTileError, TreeFiles } from '../../proofs/log/tree-files.ts';
import { decodeState, encodeState } from '../../proofs/log/tree-state.ts';
import type { ChannelEntry, ContentCheck } from './archive.ts';

type Range = Pick<ChannelEntry, 'oldest' | 'height'>;

/** The earliest start within these blocks. Undefined if none is needed, or the files of the tree have none. */
export async function readLogStart(
  folder: string,
  { oldest, height }: Range,
): Promise<string | undefined> {
  const files = new TreeFiles(diskFolder(folder));
  const state = oldest > 0 ? await files.readHead() : undefined;
  if (state === undefined) return undefined;
  const block = Math.max(oldest, state.firstBlock);
  if (block > state.height || block >= height) return undefined;
  try {
    const start = await new StoredTree(files, nodeCrypto.sha256, state).startAt(block);
    return Buffer.from(encodeState(start)).toString('base64');
  } catch (error) {
    if (error instanceof DamagedTileError) return undefined;
    throw error;
  }
}

export async function restoreLogStart(folder: string, { logStart = '' }: ChannelEntry) {
  const start = decodeState(Buffer.from(logStart, 'base64'));
  if (start === undefined) return;
  const files = new TreeFiles(diskFolder(folder));
  await files.makeFolder();
  await files.writeHead(start);
}

/** Follows the configs of a channel in a backup, from the one that is in force at its oldest block. */
export function checkLog({ name, oldest, logStart }: ChannelEntry): ContentCheck {
  /** True while the log in force has begun before the oldest block. */
  let needsStart: boolean | undefined;
  return {
    add({ head }) {
      needsStart = (needsStart ?? oldest > 0) && head.config.settings.proofs;
    },
    findGaps() {
      if (!needsStart || logStart !== undefined) return [];
      const text = `Channel "${name}" is pruned, and the orderer had no intact Merkle tree for its proofs. Back up an orderer that gives proofs. If all orderers are restored from this backup, switch the setting proofs off and on, which begins a new log.`;
      return [{ text, isCertain: true }];
    },
  };
}
