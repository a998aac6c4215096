/**
 * What stays of the channels that a REST orderer has left, beside the folders of the others:
 *
 *     .removed.<hash of block 0>         The orderer may have voted in this chain. The file is empty, or names
 *                                        the kept folder that has the last of those votes.
 *     .kept/<channel>.<random>           A folder that only the operator deletes.
 *     .kept/<channel>.<random>.until-<seconds since 1970>
 *
 * Each removal gets a name of its own, so that no later one displaces a kept folder.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { renameDurably } from '../../../base/io/durable-folder.ts';
import { withEnding, writeFileDurably } from '../../../base/io/durable-write.ts';
import { deleteChannelFolder, listFolder } from '../channels/channel-folders.ts';

/** `genesis`: the hash of its block 0 in hex, or empty if that cannot be read. */
export type NamedChain = { readonly name: string; readonly genesis: string };

const keptName = '.kept';

export const keptFolderIn = (parent: string): string => join(parent, keptName);
const markOf = (parent: string, { genesis }: NamedChain): string =>
  join(parent, `.removed.${genesis}`);

/** An orderer that has lost its journal must not take the same chain for a new one. */
export const mayHaveVoted = (parent: string, chain: NamedChain): boolean =>
  existsSync(markOf(parent, chain));

/** Afterwards no kept folder of this chain comes back, because its journal may lack later votes. */
export const markAsVoted = (parent: string, chain: NamedChain): Promise<void> =>
  writeFileDurably(markOf(parent, chain), '');

/** Moves the folder of a closed channel aside, and returns its new path. */
export async function keepFolder(
  parent: string,
  chain: NamedChain,
  untilMs: number | undefined,
): Promise<string> {
  const end = untilMs === undefined ? '' : `.until-${Math.ceil(untilMs / 1000)}`;
  const name = withEnding(chain.name, `.${randomBytes(6).toString('hex')}${end}`);
  const kept = keptFolderIn(parent);
  await mkdir(kept, { recursive: true });
  await writeFileDurably(markOf(parent, chain), name);
  await renameDurably(join(parent, chain.name), join(kept, name));
  return join(kept, name);
}

/** Puts the folder back that the last removal of this chain has kept. False if there is none. */
export async function bringBack(parent: string, chain: NamedChain): Promise<boolean> {
  const kept = keptFolderIn(parent);
  const name = mayHaveVoted(parent, chain) ? await readFile(markOf(parent, chain), 'utf8') : '';
  if (!(await listFolder(kept)).includes(name)) return false;
  await renameDurably(join(kept, name), join(parent, chain.name));
  return true;
}

/** Returns the names of the deleted folders. */
export async function deleteExpired(parent: string, nowMs: number): Promise<string[]> {
  const names = await listFolder(keptFolderIn(parent));
  const expired = names.filter((name) => 1000 * Number(/\.until-(\d+)$/.exec(name)?.[1]) <= nowMs);
  for (const name of expired) await deleteChannelFolder(parent, join(keptName, name));
  return expired;
}
