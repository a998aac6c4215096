/**
 * Removes and rekeys orderers on other machines, through the API of any orderer. Steps that belong on
 * another machine are returned as commands. The same command, run again, continues after them.
 */
import { createPublicKey } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { publicKeyId } from '../../ledger/crypto/public-key.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { type ChannelAccess, changeConfig, fetchConfig } from '../channel/config-change.ts';
import { findVoters } from '../channel/quorum-check.ts';
import { ordererUrls } from '../client/connection.ts';
import {
  fetchInstallations,
  findResponders,
  type Responder,
  requireKeyProof,
  urlsOf,
} from '../client/installations.ts';
import { unitName } from '../machine/unit.ts';
import { fetchHealth, fetchHeight, notReadyReasons } from '../network/health.ts';
import { apiUrl, findNetwork, networkHome } from '../network/home.ts';
import { supervise } from '../network/orderers.ts';
import { Failure } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';
import { recordMembers } from './addresses.ts';
import { createMemberChange, isListed, removeMember } from './members.ts';
import type { RemoteOptions } from './remote-settings.ts';
import { folderAt, layoutOf, listSteps, type RemoteResult, step } from './remote-steps.ts';

/** Maximum time without progress until a new member, or a new key, takes part. */
const readyTimeoutMs = 60_000;

/** A channel whose orderers run on other machines, as they report it at the beginning of a command. */
export type RemoteChannel = {
  /** Its URLs are those of the members that respond. */
  readonly access: ChannelAccess;
  readonly config: ChannelConfig;
  readonly responders: readonly Responder[];
  readonly known: Required<Pick<RemoteOptions, 'running' | 'endpoints' | 'installations'>>;
};

/**
 * The orderers in `$VERBATIM_API`, or those of a network on several machines. Undefined if the
 * commands of this machine have started them: they are changed together with their folders and
 * processes.
 */
export async function remoteAccess(adminKey = ''): Promise<ChannelAccess | undefined> {
  const network = findNetwork(networkHome());
  if (!process.env['VERBATIM_API'] && network?.hosts === undefined) return undefined;
  const urls = ordererUrls();
  const access = { urls, adminKey, isRemote: true };
  const withAddress = (url: string): string => url.replace('//localhost', '//127.0.0.1');
  const localUrls = network?.orderers.map((id) => withAddress(apiUrl(network, id))) ?? [];
  const isLocal = urls.every((url) => localUrls.includes(withAddress(url)));
  if (network === undefined || network.hosts !== undefined || !isLocal) return access;
  if (network.orderers.some((id) => supervise(network).isRunning(id))) return undefined;
  // A service may run them, or a tunnel may lead to another machine.
  const heights = await Promise.all(urls.map(fetchHeight));
  return heights.some((height) => height !== undefined) ? access : undefined;
}

export async function openRemoteChannel(access: ChannelAccess): Promise<RemoteChannel> {
  const config = await fetchConfig(access.urls);
  const responders = await findResponders(access.urls, config.consenters);
  const endpoints = config.consenters.flatMap((member) =>
    urlsOf(member, responders)
      .slice(0, 1)
      .map((url) => [member.id, url]),
  );
  const known = {
    running: responders[0]?.cluster,
    endpoints: Object.fromEntries(endpoints),
    installations: await fetchInstallations(responders),
  };
  const urls = responders.length > 0 ? responders.map(({ url }) => url) : access.urls;
  return { access: { ...access, urls }, config, responders, known };
}

export async function removeRemote(channel: RemoteChannel, id: number): Promise<RemoteResult> {
  const { access, known } = channel;
  await removeMember(access, id);
  await recordMembers(networkHome(), (await fetchConfig(access.urls)).consenters);
  const stop = `Orderer ${id} is not in the channel. Stop it${placeOf(channel, id)}:`;
  const message =
    layoutOf(known.installations, id) === 'unit'
      ? step(stop, `systemctl disable --now ${unitName(id)}`)
      : `${stop} end \`verbatim start\`, or its service.`;
  return { isDone: true, message };
}

export type RekeyOptions = {
  /** The file with the new key. Its private key is in `key.pem.next` in the orderer's folder. */
  readonly publicKey?: string;
  /** True if an orderer that does not respond gets the key, too. */
  readonly withoutProof?: boolean;
};

export async function rekeyRemote(
  channel: RemoteChannel,
  id: number,
  { publicKey: file, withoutProof = false }: RekeyOptions,
): Promise<RemoteResult> {
  const { access, config, responders, known } = channel;
  const consenter = findConsenter(config, id);
  const place = placeOf(channel, id);
  const keyFile = `${folderAt(known.installations, id)}/key.pem`;
  if (file === undefined) {
    const layout = layoutOf(known.installations, id);
    // `verbatim keygen` of earlier versions leaves the file to root.
    const isEarlier = !known.installations.some((installation) => installation.id === id);
    const steps = [
      step(
        `Create the new key${place}:`,
        `verbatim keygen ${keyFile}.next > orderer${id}.pub`,
        ...(isEarlier && layout === 'unit' ? [`chown verbatim: ${keyFile}.next`] : []),
      ),
      step(
        `Copy orderer${id}.pub to this machine, and run:`,
        `verbatim network rekey ${id} --public-key orderer${id}.pub`,
      ),
    ];
    return {
      isDone: false,
      message: `The channel is not changed yet.\n${listSteps(steps, layout)}`,
    };
  }
  const member = { ...consenter, identity: readPublicKey(file) };
  const url = responders.find((found) => found.id === id)?.url;
  if (!isListed(config, member) && !(url === undefined && withoutProof))
    await requireKeyProof(url, member);
  await changeConfig(access, createMemberChange(member));
  const rename = `mv --backup ${keyFile}.next ${keyFile}`;
  if (url === undefined && withoutProof) {
    const text = `The channel has the new key of orderer ${id}. Run this${place}, and start it:`;
    return { isDone: true, message: step(text, rename) };
  }
  await waitUntilVoting(access.urls, config, id);
  return {
    isDone: true,
    message: step(`Orderer ${id} uses the new key. Now run${place}:`, rename),
  };
}

/** In the form in which an orderer compares it with its own keys. */
function readPublicKey(file: string): string {
  const text = readTextFile(file);
  const keyId = text.includes('PRIVATE KEY') ? undefined : publicKeyId(text);
  if (keyId === undefined) {
    throw new Failure('configuration', `${file} is not a public key in PEM format.`);
  }
  const key = createPublicKey({ key: Buffer.from(keyId, 'hex'), format: 'der', type: 'spki' });
  return key.export({ format: 'pem', type: 'spki' }).toString();
}

export function findConsenter({ consenters }: ChannelConfig, id: number): ConsenterEntry {
  const consenter = consenters.find((member) => member.id === id);
  if (consenter !== undefined) return consenter;
  const ids = consenters.map((member) => member.id).join(', ');
  throw new Failure('usage', `Orderer ${id} is not in the channel. Its orderers: ${ids}.`);
}

/** Where the orderer runs, for a message. */
function placeOf({ known }: RemoteChannel, id: number): string {
  const endpoint = known.endpoints[id];
  return endpoint ? ` on its machine (${endpoint})` : ' on its machine';
}

export async function waitUntilReadyAt(url: string, id: number): Promise<void> {
  const progress = new Progress(readyTimeoutMs);
  for (;;) {
    const health = await fetchHealth(url);
    if (health?.status === 'pass') return;
    const height = await fetchHeight(url);
    progress.update(height, `Orderer ${id}: ${height} blocks, not ready yet`);
    if (progress.hasTimedOut) {
      throw new Failure(
        'timeout',
        `Orderer ${id} is in the channel, but not ready: ${notReadyReasons(health)}. Check that the orderers reach each other at their transport.addresses.`,
      );
    }
    await sleep(200);
  }
}

async function waitUntilVoting(
  urls: readonly string[],
  { consenters }: ChannelConfig,
  id: number,
): Promise<void> {
  const deadline = performance.now() + readyTimeoutMs;
  while (!findVoters(await findResponders(urls, consenters)).includes(id)) {
    if (performance.now() > deadline) {
      throw new Failure(
        'timeout',
        `The channel has the new key of orderer ${id}, but the orderer does not use it. Check that key.pem.next in its folder has this key and belongs to the orderer's user, and restart it.`,
      );
    }
    await sleep(200);
  }
}
