/**
 * Records which blocks were deleted on purpose, so that their absence is not taken for damage. This is
 * not in the database, because a rebuild and a backup need it. The marks are empty files next to the
 * segments. They have no content that could be damaged:
 *
 *     oldest-<number>-<previous hash>   all blocks from this one on are stored
 *     kept-<number>                     an older block that is stored, too
 */
import type { Folder } from '../../base/io/disk.ts';
import { fromHex, toHex } from '../../base/text.ts';
import { parseBlockHeader } from '../block.ts';
import type { BlockNumber } from '../types.ts';
import type { BlockFiles } from './block-files.ts';

/** Where the stored part of a chain begins. */
export type StoredRange = {
  readonly oldest: BlockNumber;
  /** Header hash of the block before `oldest`; empty for block 0. */
  readonly previousHash: Uint8Array;
  /** The stored blocks below `oldest`. */
  readonly kept: ReadonlySet<BlockNumber>;
};

export const isStored = ({ oldest, kept }: StoredRange, number: BlockNumber): boolean =>
  number >= oldest || kept.has(number);

export const wholeChain: StoredRange = {
  oldest: 0,
  previousHash: new Uint8Array(0),
  kept: new Set(),
};

const oldestPattern = /^oldest-(\d{1,16})-([0-9a-f]{64})$/;
const keptPattern = /^kept-(\d{1,16})$/;

const oldestName = ({ oldest, previousHash }: StoredRange): string =>
  `oldest-${oldest}-${toHex(previousHash)}`;

/** The names of the marks that record this range. */
export const markNamesOf = (range: StoredRange): string[] =>
  range.oldest === 0
    ? []
    : [oldestName(range), ...[...range.kept].map((number) => `kept-${number}`)];

export async function readPruningMarks(folder: Folder): Promise<StoredRange> {
  const names = await folder.list();
  let range = wholeChain;
  for (const name of names) {
    const [, oldest, hash = ''] = oldestPattern.exec(name) ?? [];
    if (Number(oldest) > range.oldest)
      range = { ...range, oldest: Number(oldest), previousHash: fromHex(hash)! };
  }
  // The last process may have ended before the mark was on disk.
  if (range.oldest > 0) await folder.sync();
  return { ...range, kept: keptBelow(names, range.oldest) };
}

function keptBelow(names: readonly string[], oldest: BlockNumber): Set<BlockNumber> {
  const kept = names.map((name) => Number(keptPattern.exec(name)?.[1]));
  return new Set(kept.filter((number) => number < oldest));
}

/**
 * The range of a ledger that has lost its newest mark `oldest-…`; undefined if it has not. Without that mark, the
 * orderer would request blocks for ever that all have pruned. The loss shows in `recorded`, which the
 * database has, or else in marks of kept blocks. The segments must confirm it: they lack the block before.
 */
export async function findUnmarkedRange(
  folder: Folder,
  files: BlockFiles,
  marked: StoredRange,
  recorded: { readonly oldest: BlockNumber; readonly previousHash: string | undefined },
): Promise<StoredRange | undefined> {
  const isRecorded = recorded.oldest > marked.oldest;
  const oldest = isRecorded ? recorded.oldest : (files.segmentStarts[0] ?? 0);
  if (oldest <= marked.oldest) return undefined;
  const kept = keptBelow(await folder.list(), oldest);
  // Without the database, the only sign of a lost mark is that kept blocks have marks, and no oldest block has one.
  if (!isRecorded && (marked.oldest > 0 || kept.size === 0)) return undefined;
  // The database may be that of another folder, and must not have any block of this one deleted.
  if (files.segmentOf(oldest - 1) !== undefined && !files.segmentStarts.includes(oldest))
    return undefined;
  const scan = { from: oldest - 1, durableHeight: Number.POSITIVE_INFINITY };
  // Only the first intact block matters. If it is the one before `oldest`, nothing was pruned.
  for await (const { number, bytes } of files.scan(scan)) {
    if (number < oldest) break;
    // If the first blocks are damaged and have no records either, they count as pruned.
    if (number > oldest && isRecorded && recorded.previousHash !== undefined)
      return { oldest, previousHash: fromHex(recorded.previousHash)!, kept };
    return {
      oldest: number,
      previousHash: Uint8Array.from(parseBlockHeader(bytes)!.previousHash),
      kept,
    };
  }
  return undefined;
}

/** After a crash, either the previous marks or these are in force. */
export async function writePruningMarks(folder: Folder, range: StoredRange): Promise<void> {
  const names = new Set(await folder.list());
  const create = async (name: string): Promise<void> => {
    if (!names.has(name)) await (await folder.open(name, 'w+')).close();
  };
  for (const name of names) {
    // An interrupted pruning may have left marks of other blocks.
    const number = keptPattern.exec(name)?.[1];
    if (number !== undefined && !range.kept.has(Number(number))) await folder.remove(name);
  }
  for (const number of range.kept) await create(`kept-${number}`);
  await folder.sync();
  const oldest = oldestName(range);
  await create(oldest);
  await folder.sync();
  for (const name of names)
    if (name !== oldest && oldestPattern.test(name)) await folder.remove(name);
}
