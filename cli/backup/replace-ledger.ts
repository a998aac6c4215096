/**
 * Puts a restored ledger in the place of a channel's files, and keeps those in a folder beside it. That takes several
 * renames, so they are planned and recorded first. A repeated restore then tells the previous files from its own.
 */
import { existsSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeDurable, renameDurably, syncEntry } from '../../base/io/durable-folder.ts';
import { readDurableHeight } from '../../ledger/store/ledger-reader.ts';
import { isAnchorFile } from '../client/anchors.ts';
import { listNames } from '../machine/create-home.ts';

export type Replacement = {
  /** The folder of the channel. */
  readonly folder: string;
  /** The files that it had before the restore. They are moved to `aside`. */
  readonly previous: readonly string[];
  readonly aside: string;
  /** The number of blocks that the previous ledger has beyond the backup. */
  readonly laterBlocks: number;
};

/** In this order: once the journal is gone, the orderer does not vote, whatever else it finds. */
const replacedNames = ['journal', 'restart.block', 'mark', 'tip', 'ledger', 'join.block'];

const findPresent = (folder: string): string[] =>
  replacedNames.filter((name) => existsSync(join(folder, name)));

/** False for a file that an interrupted restore has put there. */
const isPrevious = ({ previous, aside }: Replacement, name: string): boolean =>
  previous.includes(name) && !existsSync(join(aside, name));

/** `earlier`: the plan of an interrupted restore. It holds unless the orderer has run since. */
export async function planReplacement(
  folder: string,
  height: number,
  earlier: Replacement | undefined,
): Promise<Replacement> {
  const laterBlocks = Math.max(0, ((await readDurableHeight(folder)) ?? 0) - height);
  const previous = findPresent(folder);
  // Each start creates a journal. But an operator may delete that, so later blocks count, too.
  const hasRun = previous.includes('journal');
  if (earlier && !hasRun && (laterBlocks === 0 || isPrevious(earlier, 'ledger'))) return earlier;
  const numbers = listNames(folder)
    .filter((name) => /^replaced-\d+$/.test(name) && listNames(join(folder, name)).length > 0)
    .map((name) => Number(name.split('-')[1]));
  const aside = join(folder, `replaced-${Math.max(0, ...numbers) + 1}`);
  return { folder, previous, aside, laterBlocks };
}

/** `built`: the folder with the restored files. `dataFolder`: that of the orderer. */
export async function replaceLedger(
  replacement: Replacement,
  built: string,
  dataFolder: string,
): Promise<void> {
  const { folder, previous, aside } = replacement;
  await makeDurable(built);
  if (!existsSync(folder)) {
    await mkdir(dirname(folder), { recursive: true, mode: 0o700 });
    await rename(built, folder);
    await Promise.all([dirname(folder), dataFolder].map(syncEntry));
    return;
  }
  if (previous.length > 0) await mkdir(aside, { recursive: true, mode: 0o700 });
  for (const name of findPresent(folder)) {
    // The copy of an interrupted restore is deleted with the rest of `built`.
    const kept = isPrevious(replacement, name) ? join(aside, name) : join(built, `${name}.old`);
    await renameDurably(join(folder, name), kept);
  }
  // Block 0 of the first channel of a REST orderer is where its settings say. An anchor stays in its place, so that the
  // orderer refuses a backup whose chain is abandoned or forged.
  const keepsRoot = folder === dataFolder || isAnchorFile(join(folder, 'genesis.block'));
  for (const name of ['ledger', 'tip', ...(keepsRoot ? [] : ['genesis.block'])])
    await rename(join(built, name), join(folder, name));
  await syncEntry(folder);
}
