/**
 * Adds, removes, replaces and rekeys orderers of a local network. Each is one change of the channel
 * config, and can be repeated after an interruption: a key that a change may have named is kept.
 */
import { existsSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { ConfigChange } from '../../ledger/config/update.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { makeDurable, syncEntry } from '../../ledger/io/durable-folder.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import {
  type ChannelAccess,
  type CreateChange,
  changeConfig,
  checkChange,
  fetchConfig,
  localAccess,
} from '../channel/config-change.ts';
import { loadKey } from '../client/envelopes.ts';
import { requireKeyProof } from '../client/installations.ts';
import { idsUpTo, orderersMax, orderersMin } from '../machine/orderer-ids.ts';
import { findPortConflict } from '../machine/ports.ts';
import {
  createConsenter,
  createOrdererFolder,
  makeConsenter,
  ordererKeyFile,
} from '../network/create-network.ts';
import { fetchHeight } from '../network/health.ts';
import {
  apiUrl,
  joiningFile,
  type Network,
  ordererHome,
  readGenesisFile,
} from '../network/home.ts';
import { createSettings, readSettings, writeNetwork } from '../network/orderer-settings.ts';
import { supervise } from '../network/orderers.ts';
import { Failure } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';

/** Maximum time without a new block while an orderer copies the chain. */
const copyTimeoutMs = 60_000;
/** An orderer that reaches the others' height within this time keeps up with them. */
const keepsUpMs = 10_000;

/** Creates another orderer, or continues with one that was not added completely. Returns its id. */
export async function addOrderer(network: Network, adminKey: string): Promise<number> {
  const others = idsUpTo(orderersMax).filter((id) => !network.orderers.includes(id));
  const folderOf = (id: number): string => ordererHome(network.home, id);
  const id =
    others.find((id) => existsSync(joiningFile(folderOf(id)))) ??
    others.find((id) => !existsSync(folderOf(id)));
  if (id === undefined) {
    throw new Failure(
      'failed',
      `A local network has at most ${orderersMax} orderer folders. Delete the folder of a removed orderer.`,
    );
  }
  await joinChannel(network, id, adminKey);
  return id;
}

/** Removes an orderer from the channel and stops it. Its folder is kept. */
export async function removeOrderer(
  network: Network,
  id: number,
  access: ChannelAccess,
): Promise<void> {
  await removeMember(access, id);
  const orderers = network.orderers.filter((ordererId) => ordererId !== id);
  await writeNetwork(network.home, { ...network, orderers });
  await supervise(network).stop([id]);
}

/** Removes an orderer from the channel config, unless it was removed before. */
export async function removeMember(access: ChannelAccess, id: number): Promise<void> {
  await changeConfig(access, (config) => {
    if (!config.consenters.some((consenter) => consenter.id === id)) return undefined;
    if (config.consenters.length > orderersMin) return replaceMember(config, id, undefined);
    throw new Failure(
      'failed',
      `Fewer than ${orderersMin} orderers tolerate no fault. Run \`verbatim network add\` first, or \`verbatim network replace ${id}\`.`,
    );
  });
}

/**
 * Replaces an orderer by a new one with a new key and an empty ledger. The old folder is kept as
 * `.old`.
 */
export function replaceOrderer(network: Network, id: number, adminKey: string): Promise<void> {
  return joinChannel(network, id, adminKey);
}

/**
 * Gives an orderer a new key. The orderer switches to `key.pem.next` by itself when the channel
 * config lists that key.
 */
export async function rekeyOrderer(
  network: Network,
  id: number,
  access: ChannelAccess,
): Promise<void> {
  const folder = ordererHome(network.home, id);
  if (!existsSync(folder)) {
    throw new Failure(
      'configuration',
      `The folder of orderer ${id} is missing. Replace the orderer with \`verbatim network replace ${id}\`.`,
    );
  }
  const keyFile = ordererKeyFile(folder);
  const nextKeyFile = `${keyFile}.next`;
  // An earlier change may still put the key in this file in force, or has done so.
  const member = isEmpty(nextKeyFile)
    ? await makeConsenter(nextKeyFile, network, id)
    : readConsenter(nextKeyFile, network, id);
  if (supervise(network).isRunning(id)) await requireKeyProof(apiUrl(network, id), member);
  await changeConfig(access, createMemberChange(member));
  renameSync(nextKeyFile, keyFile);
  await syncEntry(folder);
}

/** Removes an empty file, which a power failure can leave behind. True if there is no file. */
function isEmpty(file: string): boolean {
  const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0) rmSync(file, { force: true });
  return size === 0;
}

/** The entry for the channel config of an orderer whose key exists. */
function readConsenter(file: string, network: Network, id: number): ConsenterEntry {
  return createConsenter(loadKey(file).publicKeyPem, network, id);
}

/** Adds this consenter, or replaces the one with its id, unless the config lists it already. */
export function createMemberChange(member: ConsenterEntry): CreateChange {
  return (config) =>
    isListed(config, member) ? undefined : replaceMember(config, member.id, member);
}

export const isListed = (
  { consenters }: ChannelConfig,
  { id, identity }: ConsenterEntry,
): boolean =>
  consenters.some((member) => member.id === id && member.identity.trim() === identity.trim());

/**
 * Creates an orderer, or continues with one that was created before. It copies the chain first, and
 * is added to the channel config when it can take part at once. If `id` is a member, the new orderer
 * takes its place.
 */
async function joinChannel(network: Network, id: number, adminKey: string): Promise<void> {
  const folder = ordererHome(network.home, id);
  const orderers = network.orderers.filter((other) => other !== id);
  const access = { ...localAccess({ ...network, orderers }), adminKey };
  const member = await prepareMember(network, id, (member) =>
    checkChange(access, createMemberChange(member), id),
  );
  await supervise(network).launch([id]);
  if (!isListed(await fetchConfig(access.urls), member)) {
    await waitUntilCopied(apiUrl(network, id), access.urls, `Orderer ${id}`, () => {
      if (supervise(network).isRunning(id)) return;
      throw new Failure(
        'failed',
        `Orderer ${id} has exited:\n${supervise(network).exitReason(id)}`,
      );
    });
  }
  await changeConfig(access, createMemberChange(member));
  await writeNetwork(network.home, {
    ...network,
    orderers: [...orderers, id].sort((a, b) => a - b),
  });
  rmSync(joiningFile(folder), { force: true });
  await supervise(network).waitUntilReady([id]);
}

/**
 * Creates an orderer that is to join, unless an interrupted command has created it. Returns its
 * entry for the channel config. `check` throws if the entry cannot become a member.
 */
export async function prepareMember(
  network: Network,
  id: number,
  check: (member: ConsenterEntry) => Promise<void>,
): Promise<ConsenterEntry> {
  const folder = ordererHome(network.home, id);
  if (!existsSync(joiningFile(folder))) await createJoiningFolder(network, id, check);
  return readConsenter(ordererKeyFile(folder), network, id);
}

/**
 * Creates the folder of an orderer that joins, after all checks. An orderer with this id is stopped,
 * and its folder is kept as `.old`.
 */
async function createJoiningFolder(
  network: Network,
  id: number,
  check: (member: ConsenterEntry) => Promise<void>,
): Promise<void> {
  const folder = ordererHome(network.home, id);
  const [newFolder, oldFolder] = [`${folder}.new`, `${folder}.old`];
  const portConflict = supervise(network).isRunning(id)
    ? undefined
    : await findPortConflict(supervise(network).network, id, true);
  if (portConflict !== undefined) throw portConflict;
  // Copy the settings of another orderer.
  const otherId = network.orderers.find((other) => existsSync(ordererHome(network.home, other)))!;
  const settings = createSettings(await readSettings(network, otherId), network, id);
  rmSync(newFolder, { recursive: true, force: true });
  try {
    const member = await makeConsenter(ordererKeyFile(newFolder), network, id);
    await createOrdererFolder(newFolder, readGenesisFile(network.home), settings);
    writeFileSync(joiningFile(newFolder), '');
    await makeDurable(newFolder);
    await check(member);
  } catch (error) {
    rmSync(newFolder, { recursive: true, force: true });
    throw error;
  }
  await supervise(network).stop([id]);
  if (existsSync(folder)) {
    rmSync(oldFolder, { recursive: true, force: true });
    renameSync(folder, oldFolder);
  }
  renameSync(newFolder, folder);
  await syncEntry(network.home);
}

/**
 * Waits until an orderer has the blocks of the others and keeps up with them. `requireRunning` throws
 * if the orderer has exited.
 */
export async function waitUntilCopied(
  url: string,
  otherUrls: readonly string[],
  name: string,
  requireRunning: () => void,
): Promise<void> {
  const progress = new Progress(copyTimeoutMs);
  for (let begin = 0; begin === 0 || performance.now() - begin > keepsUpMs; ) {
    begin = performance.now();
    const heights = await Promise.all(otherUrls.map(fetchHeight));
    const target = Math.max(...heights.map((height) => height ?? 0));
    for (;;) {
      const height = await fetchHeight(url);
      if (height !== undefined && height >= target) break;
      requireRunning();
      progress.update(height, `${name} copies the chain: ${height} of ${target} blocks`);
      if (progress.hasTimedOut) {
        throw new Failure(
          'timeout',
          `${name} has received no block for ${copyTimeoutMs / 1000} s: it has ${height ?? 'none'} of ${target}. The channel was not changed. Run the same command again to continue.`,
        );
      }
      await sleep(50);
    }
  }
}

/**
 * Replaces consenter `id` by `member`; undefined for one of them adds or removes a consenter.
 * Changes the writers, too, because each orderer may sign for clients without a key.
 */
export function replaceMember(
  { consenters, writers, settings }: ChannelConfig,
  id: number | undefined,
  member: ConsenterEntry | undefined,
): ConfigChange {
  const added = member === undefined ? [] : [member];
  const index = consenters.findIndex((consenter) => consenter.id === id);
  const next =
    index < 0
      ? [...consenters, ...added]
      : [...consenters.slice(0, index), ...added, ...consenters.slice(index + 1)];
  if (settings.writers === 'anyone') return { consenters: next };
  const identityOf = (consenter: ConsenterEntry) =>
    serializedIdentity(consenter.mspId, consenter.identity);
  const removed = index < 0 ? undefined : identityOf(consenters[index]!);
  const remaining = writers.filter(
    (writer) => removed === undefined || !equalBytes(writer, removed),
  );
  return { consenters: next, writers: [...remaining, ...added.map(identityOf)] };
}
