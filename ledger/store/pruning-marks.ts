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
import type { BlockNumber } from '../types.ts';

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
  const kept = names.map((name) => Number(keptPattern.exec(name)?.[1]));
  return { ...range, kept: new Set(kept.filter((number) => number < range.oldest)) };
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
  const oldest = `oldest-${range.oldest}-${toHex(range.previousHash)}`;
  await create(oldest);
  await folder.sync();
  for (const name of names)
    if (name !== oldest && oldestPattern.test(name)) await folder.remove(name);
}
