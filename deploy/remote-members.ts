/**
 * Adds, removes, replaces and rekeys orderers on other machines, through the API of any orderer.
 * Steps that belong on another machine are returned as commands. The same command, run again,
 * continues after them.
 */
import { existsSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChannelConfig } from '../ledger/channel/config.ts';
import type { ConsenterEntry } from '../ledger/channel/membership.ts';
import { publicKeyId } from '../ledger/crypto/public-key.ts';
import { readTextFile } from '../orderer/runtime/text-file.ts';
import {
  type ChannelAccess,
  changeConfig,
  checkChange,
  fetchConfig,
  fetchConnected,
} from './channel-config.ts';
import { isRunning, joiningFile } from './cluster.ts';
import { ordererUrls } from './connection.ts';
import { loadKey } from './envelopes.ts';
import { Failure } from './failure.ts';
import { fetchCluster, fetchHealth, fetchHeight, notReadyReasons } from './health.ts';
import { apiUrl, findNetwork, networkHome, ordererHome, ordererMsp } from './home.ts';
import { createMemberChange, isListed, removeMember, waitUntilCopied } from './members.ts';
import { idsUpTo, ordererKeyFile } from './network.ts';
import { Progress } from './progress.ts';
import {
  createRemoteFolder,
  type RemoteAddresses,
  type RunningOrderer,
  readAddresses,
  startCommands,
} from './remote-folder.ts';

/** `isDone` is false if the steps in the message must be done before the command is run again. */
export type RemoteResult = { readonly isDone: boolean; readonly message: string };

/** Maximum time without progress until a new member, or a new key, takes part. */
const readyTimeoutMs = 60_000;

/**
 * The orderers in `$VERBATIM_API`, or those of a network on several machines. Undefined if the
 * commands of this machine have started them: they are changed together with their folders and
 * processes.
 */
export async function remoteAccess(adminKey: string): Promise<ChannelAccess | undefined> {
  const network = findNetwork(networkHome());
  if (!process.env['VERBATIM_API'] && network?.hosts === undefined) return undefined;
  const urls = ordererUrls();
  const access = { urls, adminKey, isRemote: true };
  const withAddress = (url: string): string => url.replace('//localhost', '//127.0.0.1');
  const localUrls = network?.orderers.map((id) => withAddress(apiUrl(network, id))) ?? [];
  const isLocal = urls.every((url) => localUrls.includes(withAddress(url)));
  if (network === undefined || network.hosts !== undefined || !isLocal) return access;
  if (network.orderers.some((id) => isRunning(network, id))) return undefined;
  // A service may run them, or a tunnel may lead to another machine.
  const heights = await Promise.all(urls.map(fetchHeight));
  return heights.some((height) => height !== undefined) ? access : undefined;
}

export async function removeRemote(access: ChannelAccess, id: number): Promise<RemoteResult> {
  const place = await findPlace(access.urls, id);
  await removeMember(access, id);
  const message = `Orderer ${id} is not in the channel. Stop it${place}: end \`verbatim start\`, or its service.`;
  return { isDone: true, message };
}

/** `publicKeyFile`: the new key. Its private key is in `key.pem.next` in the orderer's folder. */
export async function rekeyRemote(
  access: ChannelAccess,
  id: number,
  publicKeyFile: string | undefined,
): Promise<RemoteResult> {
  const consenter = findConsenter(await fetchConfig(access.urls), id);
  const place = await findPlace(access.urls, id);
  if (publicKeyFile === undefined) {
    const message = `The channel is not changed yet.
1. Create the new key${place}, in the folder of orderer ${id}:
     verbatim keygen key.pem.next > orderer${id}.pub
2. Copy orderer${id}.pub to this machine, and run:
     verbatim network rekey ${id} --public-key orderer${id}.pub`;
    return { isDone: false, message };
  }
  const identity = readTextFile(publicKeyFile);
  if (identity.includes('PRIVATE KEY') || publicKeyId(identity) === undefined) {
    throw new Failure('configuration', `${publicKeyFile} is not a public key in PEM format.`);
  }
  await changeConfig(access, createMemberChange({ ...consenter, identity }));
  await waitUntilConnected(access.urls, id);
  const message = `Orderer ${id} uses the new key. Now run${place}, in the folder of the orderer:
     mv key.pem.next key.pem`;
  return { isDone: true, message };
}

/**
 * Adds an orderer, or replaces orderer `replacedId`: creates its folder, and changes the channel
 * when the orderer is running on its machine and has copied the chain.
 */
export async function joinRemote(
  access: ChannelAccess,
  addresses: RemoteAddresses,
  replacedId?: number,
): Promise<RemoteResult> {
  const home = networkHome();
  const config = await fetchConfig(access.urls);
  if (replacedId !== undefined) findConsenter(config, replacedId);
  const id = replacedId ?? findNewId(home, config);
  const folder = ordererHome(home, id);
  const isReplacement = replacedId !== undefined;
  const running = await findRunning(access.urls);
  const member = await prepareRemoteMember(id, { ...addresses, isReplacement, running }, (member) =>
    checkChange(access, createMemberChange(member), id),
  );
  const { api } = readAddresses(folder, id);
  if (!isListed(config, member)) {
    const cluster = await fetchCluster(api).catch(() => undefined);
    if (cluster?.role !== 'following') {
      const state = cluster
        ? `Another orderer responds at ${api}. Stop it first.`
        : `Orderer ${id} does not respond at ${api} yet.`;
      const message = `${state} The channel is not changed yet.\n${startCommands(folder, id)}`;
      return { isDone: false, message };
    }
    await waitUntilCopied(api, access.urls, `Orderer ${id}`, () => {});
    await changeConfig(access, createMemberChange(member));
  }
  // `replace` can then replace it again. `add` would create another one.
  if (isReplacement) rmSync(joiningFile(folder), { force: true });
  await waitUntilReadyAt(api, id);
  rmSync(joiningFile(folder), { force: true });
  const message = `Orderer ${id} is in the channel and ready. If you copied its folder to another machine, delete the one here, which has the same key: ${folder}`;
  return { isDone: true, message };
}

/**
 * Creates the folder of an orderer for another machine, unless an earlier command has created it.
 * Returns its entry for the channel config. `check` throws if the entry cannot become a member.
 */
export async function prepareRemoteMember(
  id: number,
  addresses: RemoteAddresses,
  check: (member: ConsenterEntry) => Promise<void>,
): Promise<ConsenterEntry> {
  const folder = ordererHome(networkHome(), id);
  if (!existsSync(joiningFile(folder))) {
    await createRemoteFolder(networkHome(), id, addresses, (publicKey, api) =>
      check(createEntry(id, api, publicKey)),
    );
  }
  return createEntry(
    id,
    readAddresses(folder, id).api,
    loadKey(ordererKeyFile(folder)).publicKeyPem,
  );
}

function createEntry(id: number, api: string, identity: string): ConsenterEntry {
  const { hostname, port } = new URL(api);
  const host = hostname.replace(/^\[|\]$/g, '');
  return { id, host, port: Number(port || 80), mspId: ordererMsp, identity };
}

function findConsenter({ consenters }: ChannelConfig, id: number): ConsenterEntry {
  const consenter = consenters.find((member) => member.id === id);
  if (consenter !== undefined) return consenter;
  const ids = consenters.map((member) => member.id).join(', ');
  throw new Failure('usage', `Orderer ${id} is not in the channel. Its orderers: ${ids}.`);
}

/** An orderer that takes part in the channel. */
async function findRunning(urls: readonly string[]): Promise<RunningOrderer | undefined> {
  const clusters = await Promise.all(urls.map((url) => fetchCluster(url).catch(() => undefined)));
  return clusters.find((cluster) => cluster !== undefined && cluster.role !== 'following');
}

/** Where the orderer runs, for a message; empty if its address is not known. */
async function findPlace(urls: readonly string[], id: number): Promise<string> {
  const clusters = await Promise.all(urls.map((url) => fetchCluster(url).catch(() => undefined)));
  const members = clusters.flatMap((cluster) => cluster?.members ?? []);
  const endpoint = members.find((member) => member.id === id)?.endpoint;
  return endpoint ? ` on its machine (${endpoint})` : ' on its machine';
}

/** An orderer that was created here and is not ready yet, or else the first free id. */
function findNewId(home: string, { consenters }: ChannelConfig): number {
  const ids = idsUpTo(Math.max(...consenters.map(({ id }) => id)) + 1000);
  const isJoining = (id: number): boolean => {
    const folder = ordererHome(home, id);
    if (!existsSync(joiningFile(folder))) return false;
    const consenter = consenters.find((member) => member.id === id);
    // With another key it replaces a member.
    const { publicKeyPem } = loadKey(ordererKeyFile(folder));
    return consenter === undefined || consenter.identity.trim() === publicKeyPem.trim();
  };
  const isFree = (id: number): boolean =>
    !consenters.some((member) => member.id === id) && !existsSync(ordererHome(home, id));
  return ids.find(isJoining) ?? ids.find(isFree)!;
}

async function waitUntilReadyAt(url: string, id: number): Promise<void> {
  const progress = new Progress(readyTimeoutMs);
  for (;;) {
    const health = await fetchHealth(url);
    if (health?.status === 'pass') return;
    const height = await fetchHeight(url);
    progress.update(height, `Orderer ${id}: ${height} blocks, not ready yet`);
    if (progress.hasTimedOut) {
      throw new Failure(
        'timeout',
        `Orderer ${id} is in the channel, but not ready: ${notReadyReasons(health)}. Check that transport.addresses of the others has its address.`,
      );
    }
    await sleep(200);
  }
}

async function waitUntilConnected(urls: readonly string[], id: number): Promise<void> {
  const deadline = performance.now() + readyTimeoutMs;
  while (!(await fetchConnected(urls)).includes(id)) {
    if (performance.now() > deadline) {
      throw new Failure(
        'timeout',
        `The channel has the new key of orderer ${id}, but the orderer does not use it. Check that it is running, and that key.pem.next in its folder has this key.`,
      );
    }
    await sleep(200);
  }
}
