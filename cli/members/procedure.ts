/**
 * The procedure that adds, replaces or removes an orderer in all channels of a network: for REST
 * networks and Fabric's, on this machine and on others. Each step does nothing if it was done before,
 * so that an interrupted command is finished by running it again.
 */

import { existsSync, readFileSync, realpathSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { inEach } from '../channel/config-change.ts';
import { type OrdererState, waitForState } from '../supervisor/orderer-state.ts';
import { waitOut } from '../terminal/progress.ts';

/** A channel in which the place of one orderer changes. `Entry`: its entry in a channel config. */
export type MemberChannel<Entry> = MemberChain & {
  /** Throws a Failure if the change would be rejected, or would stop the channel. */
  check(entry: Entry | undefined): Promise<unknown>;
  /** Puts `entry` in the orderer's place; undefined removes it. Resolves when that is in force. */
  change(entry: Entry | undefined): Promise<void>;
};

/** How a command watches a new orderer while that copies the chains. */
export type Copying<Orderer> = {
  readonly id: number;
  fetchState(orderer: Orderer, channel: string | undefined): Promise<OrdererState>;
  fetchTip(orderer: Orderer, channel: string | undefined): Promise<Tip>;
  /** Stops an orderer with another chain and renames its folder, if it runs here. Returns what the operator has to do. */
  setAside(orderer: Orderer): Promise<string>;
};

/** The place of one orderer in a network, which a new orderer is to take. */
export type Place<Orderer extends { readonly member: unknown }> = Copying<Orderer> & {
  /** The first channel comes last: while its config is unchanged, the command is unfinished. */
  readonly channels: readonly MemberChannel<Orderer['member']>[];
  /** Creates the folder and the key unless `check` throws, or finds those of an interrupted command. */
  prepare(check: (entry: Orderer['member']) => Promise<void>): Promise<Orderer>;
  /** Starts the orderer, and joins it to the channels. Throws if an operator must do that. */
  start(orderer: Orderer): Promise<void>;
  /** Writes the new orderer into the files of the network. */
  record(orderer: Orderer): Promise<void>;
};

/** A new orderer counts as caught up once it has reached the height of the others within this time. */
const keepsUpMs = 10_000;

/** The orderer copies all chains first, so that it can vote as soon as a config lists it. */
export async function admitOrderer<Orderer extends { readonly member: unknown }>(
  place: Place<Orderer>,
): Promise<Orderer> {
  const { id, channels } = place;
  const orderer = await place.prepare((entry) => inEach(channels, (each) => each.check(entry)));
  await place.start(orderer);
  await inEach(channels, (each) => waitForCopy(place, orderer, each));
  await inEach(channels, (each) => each.change(orderer.member));
  await place.record(orderer);
  await inEach(channels, ({ name }) =>
    waitForState(id, () => place.fetchState(orderer, name), {
      advice: 'It is in the channel. Check that the orderers reach each other.',
    }),
  );
  return orderer;
}

/** Waits until the new orderer has the chain of the members. Throws a Failure if it has another one. */
export async function waitForCopy<Orderer>(
  place: Copying<Orderer>,
  orderer: Orderer,
  channel: MemberChain,
): Promise<void> {
  const { id } = place;
  const waitForHeight = (target: number) =>
    waitForState(id, () => place.fetchState(orderer, channel.name), {
      name: `at block ${target - 1}`,
      isReached: ({ height = -1, isOpening }) => height >= target && !isOpening,
      advice: 'The channel was not changed. Run the same command again to continue.',
    });
  const requireSameChain = async (isCertain: boolean): Promise<void> => {
    const fetchTip = () => place.fetchTip(orderer, channel.name);
    const difference = await findOtherChain(id, fetchTip, channel, isCertain);
    if (difference === undefined) return;
    throw new Failure(
      'unverified',
      `${difference}, as after a restore of those orderers. The channel was not changed. ${await place.setAside(orderer)}`,
    );
  };
  await waitForHeight(1);
  // The first comparison comes early, because an orderer with another chain would never reach the height of the members.
  await requireSameChain(false);
  for (let begin = 0; begin === 0 || performance.now() - begin > keepsUpMs;) {
    // A member that hangs can delay the answer, which must not count against the new orderer.
    const height = await channel.fetchHeight();
    begin = performance.now();
    await waitForHeight(height);
  }
  await requireSameChain(true);
}

/** What `Place.setAside` returns. `isLocal`: the orderer was stopped, and its folder renamed. */
export function describeSetAside(id: number, folder: string, isLocal: boolean): string {
  const again = 'run the same command again, which creates a new orderer';
  return isLocal
    ? `Orderer ${id} was stopped, and its blocks are kept in ${folder}.old. Now ${again}.`
    : `Stop orderer ${id}, and keep its folder: it may have the only copy of these blocks. Then move ${folder} to another place, and ${again}.`;
}

/** Removes an orderer, or gives it another key. No channel is changed unless all accept the change. */
export async function changeEntry<Entry>(
  channels: readonly MemberChannel<Entry>[],
  entry: Entry | undefined,
): Promise<void> {
  if (channels.length > 1) await inEach(channels, (each) => each.check(entry));
  await inEach(channels, (each) => each.change(entry));
}

/** Throws a Failure if `keepOldFolder` cannot work. It is called before the orderer is stopped, so that it keeps voting. */
export function requireRenamable(folder: string): void {
  if (!isMountPoint(folder)) return;
  throw new Failure(
    'configuration',
    `${folder} is a mount point, so it cannot be renamed to ${folder}.old. Stop its orderer, unmount the folder, and run the command again. A volume for orderers belongs at ${dirname(folder)}.`,
  );
}

/** The kernel writes spaces, tabs, line breaks and backslashes in a path as three octal digits. */
const unescapePath = (path: string): string =>
  path.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)));

/**
 * False for a symbolic link to a mount point, and where `/proc` is missing. Device numbers would miss a bind mount
 * within one file system.
 */
function isMountPoint(folder: string): boolean {
  const path = attempt(() => join(realpathSync(dirname(folder)), basename(folder)));
  const mounts = attempt(() => readFileSync('/proc/self/mounts', 'utf8')) ?? '';
  return mounts.split('\n').some((line) => unescapePath(line.split(' ')[1] ?? '') === path);
}

/**
 * Renames the folder of an orderer to `.old`, and an earlier one of that name to `.1.old`, `.2.old` and so on. If the
 * folder has no ledger, it gets the number instead: it is from an interrupted command, and `.old` has the blocks.
 */
export function keepOldFolder(folder: string): void {
  const oldFolder = `${folder}.old`;
  if (!existsSync(folder)) return;
  if (existsSync(oldFolder)) {
    let number = 1;
    while (existsSync(`${folder}.${number}.old`)) number++;
    const isUsed = existsSync(join(folder, 'ledger'));
    renameSync(isUsed ? oldFolder : folder, `${folder}.${number}.old`);
    if (!isUsed) return;
  }
  renameSync(folder, oldFolder);
}

/** The number of blocks that an orderer has, and the hash of the newest in hex. */
export type Tip = { readonly height: number; readonly tip: string };

export type MemberChain = {
  /** Undefined for the first channel of the network. */
  readonly name?: string | undefined;
  /** The number of blocks that the other orderers have; 0 if none of them responds. */
  fetchHeight(): Promise<number>;
  /** The hash of this block at each of them that serves it. */
  fetchHashes(number: number): Promise<string[]>;
};

/** Time for the members to answer, and for one that lags to get the block that the new orderer has. */
const answerTimeoutMs = 10_000;

/**
 * Returns how the chain of orderer `id` differs; undefined if it does not. Where that is unknown, as when the members
 * have pruned its newest block, it throws a Failure if `isCertain`, and otherwise returns undefined.
 */
export async function findOtherChain(
  id: number,
  fetchTip: () => Promise<Tip>,
  members: MemberChain,
  isCertain: boolean,
): Promise<string | undefined> {
  let isUnknown = false;
  const problem = await waitOut(answerTimeoutMs, async () => {
    const difference = await compare(id, fetchTip, members).catch((error: Error) => error);
    isUnknown = difference instanceof Error;
    if (!(difference instanceof Error)) return difference;
    return isCertain ? difference.message : undefined;
  });
  if (problem === undefined || !isUnknown) return problem;
  throw new Failure(
    'unreachable',
    `The chain of orderer ${id} could not be compared with that of the others: ${problem.replace(/\.$/, '')}. The channel was not changed. Run the same command again.`,
  );
}

async function compare(id: number, fetchTip: () => Promise<Tip>, members: MemberChain) {
  const { height, tip } = await fetchTip();
  const number = height - 1;
  const membersHeight = await members.fetchHeight();
  if (membersHeight > 0 && membersHeight < height)
    return `Orderer ${id} has the blocks up to ${number}, and the others only those up to ${membersHeight - 1}`;
  const hashes = await members.fetchHashes(number);
  if (hashes.length === 0) throw new Error(`none of them serves block ${number}`);
  // One faulty member must neither hide a difference nor keep a new orderer out.
  const sameCount = hashes.filter((hash) => hash === tip).length;
  return 2 * sameCount >= hashes.length
    ? undefined
    : `Orderer ${id} has another block ${number} than the others`;
}
