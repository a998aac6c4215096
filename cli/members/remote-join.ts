/**
 * Adds or replaces an orderer on another machine. The first run creates its folder, and returns the
 * steps for the other machines. The next run changes the channel, if those steps were done.
 */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { InstallationJson } from '../../api/json-types.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { changeConfig, checkChange, fetchConfig } from '../channel/config-change.ts';
import { describeMissingKey, fetchReport, holdsKey } from '../client/installations.ts';
import { idsUpTo } from '../machine/orderer-ids.ts';
import { ordererKeyFile } from '../network/create-network.ts';
import { fetchCluster } from '../network/health.ts';
import { findOrdererFolders, networkHome, ordererHome } from '../network/home.ts';
import { Failure } from '../terminal/failure.ts';
import { recordAddresses, recordMembers } from './addresses.ts';
import {
  createRemoteFolder,
  endJoining,
  type JoiningOrderer,
  readJoining,
} from './joining-folder.ts';
import { createMemberChange, isListed, waitUntilCopied } from './members.ts';
import { findConsenter, type RemoteChannel, waitUntilReadyAt } from './remote-members.ts';
import type { RemoteOptions } from './remote-settings.ts';
import {
  type Addresses,
  addressFlags,
  addressSteps,
  installSteps,
  layoutOf,
  listSteps,
  type RemoteResult,
} from './remote-steps.ts';

/** Time for an orderer that was started just now to respond. */
const startTimeoutMs = 30_000;

export type TypedOptions = Addresses & Pick<RemoteOptions, 'settings'>;

/** Adds an orderer, or replaces orderer `replacedId`. */
export async function joinRemote(
  channel: RemoteChannel,
  typed: TypedOptions,
  replacedId?: number,
): Promise<RemoteResult> {
  const { access, config } = channel;
  if (replacedId !== undefined) findConsenter(config, replacedId);
  const unfinished = findUnfinished(config, typed, replacedId);
  const orderer = unfinished ?? (await prepare(channel, typed, replacedId));
  const { member, url, folder } = orderer;
  const { id } = member;
  if (!isListed(config, member)) {
    const problem = await findStartProblem(orderer, unfinished === undefined ? 0 : startTimeoutMs);
    const isAddressMissing = findWithoutAddress(channel, orderer).length > 0;
    if (problem !== undefined || isAddressMissing) return notChanged(channel, orderer, problem);
    await waitUntilCopied(url, access.urls, `Orderer ${id}`, () => {});
    await changeConfig(access, createMemberChange(member));
  }
  if (orderer.hasNewAddress !== false) await recordAddresses(networkHome(), id, orderer.addresses);
  await recordMembers(networkHome(), (await fetchConfig(access.urls)).consenters);
  // `replace` can then replace it again. `add` would create another one.
  if (replacedId !== undefined) endJoining(orderer);
  await waitUntilReadyAt(url, id);
  endJoining(orderer);
  const note = existsSync(ordererKeyFile(folder))
    ? ` If you copied its folder to another machine, delete key.pem, journal and ledger in the one here: ${folder}`
    : '';
  return { isDone: true, message: `Orderer ${id} is in the channel and ready.${note}` };
}

/** The orderer that an earlier run of this command has created. Throws if other addresses were typed. */
function findUnfinished(
  config: ChannelConfig,
  typed: Addresses,
  replacedId: number | undefined,
): JoiningOrderer | undefined {
  const home = networkHome();
  const isAsTyped = ({ addresses }: JoiningOrderer): boolean =>
    (['api', 'transport', 'fallback'] as const).every(
      (name) => typed[name] === undefined || typed[name] === addresses[name],
    );
  const isOfCommand = (orderer: JoiningOrderer): boolean => {
    const { command, member } = orderer;
    if (isListed(config, member)) {
      const own = replacedId === undefined ? 'add' : 'replace';
      return (command ?? own) === own && isAsTyped(orderer);
    }
    if (replacedId !== undefined) return command !== 'add';
    return (command ?? 'add') === 'add' && !config.consenters.some(({ id }) => id === member.id);
  };
  const ids = replacedId === undefined ? findOrdererFolders(home) : [replacedId];
  const found = ids.flatMap((id) => readJoining(ordererHome(home, id), id) ?? []).find(isOfCommand);
  if (found === undefined || isAsTyped(found)) return found;
  const command = replacedId === undefined ? 'add' : `replace ${replacedId}`;
  throw new Failure(
    'failed',
    `\`verbatim network ${command} ${addressFlags(found.addresses)}\` is unfinished for orderer ${found.member.id}. Run it again to finish it, or delete ${found.folder} to give it up. Nothing was changed.`,
  );
}

/** Creates the folder of the new orderer, if it could become a member now. */
function prepare(
  channel: RemoteChannel,
  typed: TypedOptions,
  replacedId: number | undefined,
): Promise<JoiningOrderer> {
  const home = networkHome();
  const { consenters } = channel.config;
  const isFree = (id: number): boolean =>
    !consenters.some((member) => member.id === id) && !existsSync(ordererHome(home, id));
  const id =
    replacedId ?? idsUpTo(Math.max(...consenters.map(({ id }) => id)) + 1000).find(isFree)!;
  const isReplacement = replacedId !== undefined;
  const command = isReplacement ? 'replace' : 'add';
  const options = { ...typed, ...channel.known, isReplacement, command } as const;
  return createRemoteFolder(home, id, options, async (orderer) => {
    requireFreeAddresses(channel, orderer);
    await checkChange(channel.access, createMemberChange(orderer.member), id);
  });
}

function requireFreeAddresses(
  { config, known }: RemoteChannel,
  { member, url, addresses }: JoiningOrderer,
): void {
  const hasAddress = (id: number): boolean =>
    known.endpoints[id] === url ||
    known.installations.some(
      (other) => other.id === id && other.addresses[id] === addresses.transport,
    );
  const other = config.consenters.find(({ id }) => id !== member.id && hasAddress(id));
  if (other === undefined) return;
  throw new Failure(
    'usage',
    `Orderer ${other.id} of the channel has this address. \`verbatim network replace ${other.id}\` puts a new orderer in its place.`,
  );
}

/** Waits until the new orderer responds, and proves that it holds its key. Returns why not. */
async function findStartProblem(
  orderer: JoiningOrderer,
  timeoutMs: number,
): Promise<string | undefined> {
  const deadline = performance.now() + timeoutMs;
  let previous: string | undefined;
  for (;;) {
    const problem = await checkNewOrderer(orderer);
    if (problem === undefined || performance.now() > deadline) return problem;
    if (problem !== previous) console.error(`${problem} Waiting up to ${timeoutMs / 1000} s.`);
    previous = problem;
    await sleep(200);
  }
}

async function checkNewOrderer({ member, url }: JoiningOrderer): Promise<string | undefined> {
  const silent = `Orderer ${member.id} does not respond at ${url} yet.`;
  const cluster = await fetchCluster(url).catch(() => undefined);
  if (cluster === undefined) return silent;
  if (cluster.role !== 'following') return `Another orderer responds at ${url}. Stop it first.`;
  const report = await fetchReport(url);
  if (report.kind === 'silent') return silent;
  if (report.kind === 'unsupported') {
    // The change needs a quorum without the new orderer in any case.
    console.error(`The key of orderer ${member.id} is not checked: ${report.why}.`);
    return undefined;
  }
  if (holdsKey(report.installation, member)) return undefined;
  return `The orderer at ${url} does not hold the new key of orderer ${member.id}: ${describeMissingKey(report.installation)}.`;
}

/** The running members that would not find the new orderer. */
function findWithoutAddress(
  { known }: RemoteChannel,
  { member: { id }, addresses, hasNewAddress }: JoiningOrderer,
): InstallationJson[] {
  // If its address stays, each may have a name of its own for it.
  const isWrong = (list: InstallationJson['addresses'], address: string | undefined): boolean =>
    list[id] === undefined || (hasNewAddress === true && list[id] !== address);
  return known.installations.filter(
    (other) =>
      other.id !== id &&
      (isWrong(other.addresses, addresses.transport) ||
        (Object.keys(other.fallback).length > 0 && isWrong(other.fallback, addresses.fallback))),
  );
}

/** The steps that give the other members the addresses of a new orderer, if they lack them. */
export function stepsForOthers(channel: RemoteChannel, orderer: JoiningOrderer): string[] {
  const { id } = orderer.member;
  const unchecked = channel.config.consenters
    .map((member) => member.id)
    .filter((other) => other !== id && orderer.hasNewAddress !== false)
    .filter((other) => !channel.known.installations.some((found) => found.id === other));
  return addressSteps(id, orderer.addresses, findWithoutAddress(channel, orderer), unchecked);
}

/** `problem`: why the new orderer cannot join; undefined if only its address is missing at others. */
function notChanged(
  channel: RemoteChannel,
  orderer: JoiningOrderer,
  problem: string | undefined,
): RemoteResult {
  const { member } = orderer;
  const layout = layoutOf(channel.known.installations, member.id);
  const steps = [
    ...stepsForOthers(channel, orderer),
    ...(problem === undefined ? [] : stepsToInstall(channel, orderer)),
    'Run this command again. It adds the orderer to the channel.',
  ];
  const state = problem ?? `Other orderers do not know the address of orderer ${member.id}.`;
  const message = `${state} The channel is not changed yet.\n${listSteps(steps, layout)}`;
  return { isDone: false, message };
}

export function stepsToInstall(
  { known }: RemoteChannel,
  { folder, member: { id }, url }: JoiningOrderer,
): string[] {
  if (existsSync(ordererKeyFile(folder)))
    return installSteps(layoutOf(known.installations, id), folder, id, url);
  return [
    `Install and start the copy of ${folder}, whose key is no longer here. If the copy is lost, delete that folder and begin again.`,
  ];
}
