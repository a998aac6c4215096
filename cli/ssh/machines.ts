/**
 * The machines that the administrator of a network reaches by ssh: their list in `network.json`, the files that all
 * share, and the two steps of a new orderer on one. It makes its keys and shows its card, and is then installed.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { toBase64 } from '../../base/text.ts';
import { addressesError, isSamePlace } from '../../ledger/config/addresses.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { clockAheadMsMax } from '../../ledger/types.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { type Administration, fetchConfig } from '../channel/administration.ts';
import { addressesAt, tlsFiles } from '../consortium/install.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { writeDurably, writeSecret } from '../machine/durable-files.ts';
import { withLock } from '../machine/processes.ts';
import { unitName } from '../machine/unit.ts';
import { recordMachine } from '../members/addresses.ts';
import { readClients } from '../network/clients.ts';
import { caFile, clientsFile, openNetwork, readGenesisFile } from '../network/home.ts';
import { type PerConsenter, readSettings } from '../network/orderer-settings.ts';
import { fetchNetworkState } from '../network/orderers.ts';
import { type Goal, waitForState } from '../supervisor/orderer-state.ts';
import { ask, findHost, onEach } from './connection.ts';
import {
  type CardRequest,
  cardIn,
  publicKeyIn,
  type SharedFiles,
  sharedNames,
} from './requests.ts';

/** Throws a Failure if the orderers would reject the list of clients. */
function readSharedFiles(home: string): SharedFiles {
  readClients(clientsFile(home));
  const names = sharedNames.filter((name) => existsSync(join(home, name)));
  return Object.fromEntries(names.map((name) => [name, readTextFile(join(home, name))]));
}

/** Throws a Failure unless the machines of these orderers are known. */
export function requireMachines(home: string, ids: readonly number[]): void {
  const { ssh } = openNetwork(home);
  const unknown = ids.filter((id) => ssh?.[id] === undefined);
  if (unknown.length === 0) return;
  throw new Failure(
    'configuration',
    `The machines of the orderers ${unknown.join(', ')} are not known here. Name them once with \`verbatim network attach --ssh <machines...>\`.`,
  );
}

/** Gives the shared files to the named machines, or else to those of all orderers. */
export function copySharedFiles(home: string, named?: readonly string[]): Promise<void> {
  // Without the lock, an older list could arrive after a newer one.
  return withLock(`clients ${clientsFile(home)}`, async () => {
    const { orderers, ssh } = openNetwork(home);
    const files = readSharedFiles(home);
    const destinations = named ?? orderers.flatMap((id) => ssh?.[id] ?? []);
    try {
      await onEach(destinations, (each) => ask(each, home, { kind: 'files', files }));
      if (named === undefined) requireMachines(home, orderers);
    } catch (error) {
      if (error instanceof Failure)
        error.message +=
          '\nThe previous clients keep their access there until `verbatim network clients copy` succeeds.';
      throw error;
    }
  });
}

/** Two names of one machine give the same key. */
export function requireOwnMachines(
  orderers: readonly { readonly destination: string; readonly card: Card }[],
): void {
  for (const orderer of orderers) {
    const first = orderers.find(({ card }) => card.ordererKey === orderer.card.ordererKey)!;
    if (first === orderer) continue;
    throw new Failure(
      'usage',
      `${first.destination} and ${orderer.destination} are the same machine. Each orderer needs its own.`,
    );
  }
}

/** `verbatim network attach`: takes over machines whose orderers were installed by hand, or restored from a backup. */
export async function attachMachines(
  { home, urls }: Administration,
  destinations: readonly string[],
): Promise<string> {
  const { ssh = {} } = openNetwork(home);
  // Known machines need no proof, so that they can be started while no orderer runs.
  const unknown = destinations.filter((each) => !Object.values(ssh).includes(each));
  if (unknown.length > 0) {
    const config = await fetchConfig(urls);
    const found = await onEach(unknown, (each) => identify(each, home, config));
    requireOwnMachines(found);
    for (const { id, destination } of found) await recordMachine(home, id, destination);
  }
  const files = readSharedFiles(home);
  await onEach(destinations, (each) => ask(each, home, { kind: 'start', files }));
  return Object.entries(openNetwork(home).ssh ?? {})
    .filter(([, destination]) => destinations.includes(destination))
    .map(([id, destination]) => `Orderer ${id} runs on ${destination}.`)
    .join('\n');
}

/** The machine proves which orderer it has, by signing a card with a name that is new. */
async function identify(destination: string, home: string, { consenters }: ChannelConfig) {
  const name = `n${randomBytes(15).toString('hex')}`;
  const addresses = addressesAt(await findHost(destination));
  const card = cardIn(
    await ask(destination, home, { kind: 'identify', name, addresses }),
    destination,
  );
  const id = consenters.find(
    ({ identity }) => publicKeyId(identity) === publicKeyId(card.ordererKey),
  )?.id;
  if (id !== undefined && card.name === name) return { id, destination, card };
  throw new Failure(
    'unverified',
    `${destination} does not hold the key of an orderer of the channel. Nothing was changed.`,
  );
}

export type NewOrderer = {
  readonly id: number;
  readonly destination: string;
  readonly card: Card;
  /** The public key for its certificate, in PEM. */
  readonly tlsKey: string;
};

/** A machine chooses only its keys. The rest of its card must be as requested. */
export async function fetchCard(
  destination: string,
  home: string,
  request: Omit<CardRequest, 'kind'>,
): Promise<NewOrderer> {
  const { id, addresses, hasCounter } = request;
  const fault = addressesError(addresses);
  if (fault !== undefined) throw new Failure('usage', `Orderer ${id} cannot be created: ${fault}.`);
  const beginMs = Date.now();
  const answer = await ask(destination, home, { kind: 'card', ...request });
  const card = cardIn(answer, destination);
  const isAsRequested =
    isSamePlace(card.addresses, addresses) &&
    (card.counter !== undefined) === hasCounter &&
    (card.memberKey ?? card.clientKey) === undefined;
  if (!isAsRequested)
    throw new Failure('unverified', `${destination} sent another card than was requested.`);
  const timeMs = Date.parse(answer.time ?? '');
  if (Math.max(beginMs - timeMs, timeMs - Date.now()) > clockAheadMsMax)
    throw new Failure(
      'configuration',
      `The clock of ${destination} differs from this machine's by more than ${clockAheadMsMax / 1000} s: it shows ${new Date(timeMs).toISOString()}. Set both clocks, such as with NTP.`,
    );
  return { id, destination, card, tlsKey: publicKeyIn(answer, destination, 'p256') };
}

/** Installs the orderer with the settings of its model in `home`, and waits until it responds. */
export async function installAt(
  home: string,
  { id, destination, card, tlsKey }: NewOrderer,
  consenters: readonly Pick<ConsenterEntry, 'id' | 'addresses'>[],
): Promise<void> {
  const { api, transport, ...rest } = readSettings(openNetwork(home), id);
  const others = consenters.filter((each) => each.id !== id);
  // Settings override the chain, so they have only the addresses that the chain lacks.
  const ids = [id, ...others.flatMap((each) => (each.addresses ? [] : each.id))];
  const select = (all: PerConsenter = {}): PerConsenter =>
    Object.fromEntries(Object.entries(all).filter(([each]) => ids.includes(Number(each))));
  const url = card.addresses.api;
  await ask(destination, home, {
    kind: 'install',
    card: toBase64(card.bytes),
    genesis: toBase64(readGenesisFile(home)),
    settings: {
      ...rest,
      api: { ...api, endpoints: select(api.endpoints) },
      transport: { ...transport, addresses: select(transport.addresses) },
    },
    files: readSharedFiles(home),
    certificate: await certifyHost(home, withoutBrackets(new URL(url).hostname), tlsKey),
    urls: Object.fromEntries(
      others.flatMap((each) => (each.addresses ? [[each.id, each.addresses.api]] : [])),
    ),
  });
  await waitAt(home, id, destination, url, {
    name: `responding at ${url}`,
    isReached: ({ state, isOpening }) => state !== 'unreachable' && !isOpening,
  });
  console.error(`Orderer ${id} runs on ${destination}.`);
}

/** Waits until the orderer on this machine is ready in all channels, or has reached another goal. */
export const waitAt = (home: string, id: number, destination: string, url: string, goal?: Goal) =>
  // The config lists it, although it may say otherwise until it has copied the chain.
  waitForState(id, () => fetchNetworkState(home, id, url, false), {
    ...goal,
    advice: `Check the firewall of ${destination}, and \`journalctl --unit ${unitName(id)}\` there. Then run the same command again.`,
  });

export const tlsSettings = { ...tlsFiles('..'), caFile: caFile('..') };

const authorityFile = (home: string, ending: 'crt' | 'key'): string =>
  join(home, 'admin', `ca.${ending}`);

/** The key of this CA stays with the administrator, and certifies keys that stay on their machines. */
export async function createNetworkAuthority(home: string): Promise<void> {
  const { createAuthority } = await import('../fabric/certificate.ts');
  const commonName = `Verbatim network ${randomBytes(8).toString('hex')}`;
  const { certificate, privateKey } = await createAuthority({ commonName });
  await writeSecret(authorityFile(home, 'key'), privateKey);
  // Operators may add other CAs to the second file.
  for (const file of [authorityFile(home, 'crt'), caFile(home)])
    await writeDurably(file, certificate);
}

/** Undefined if the network has no CA of its own. `host` is what the administrator has named, and no claim of that machine. */
async function certifyHost(
  home: string,
  host: string,
  publicKey: string,
): Promise<string | undefined> {
  if (!existsSync(authorityFile(home, 'crt'))) return undefined;
  const { certifyKey } = await import('../fabric/certificate.ts');
  const certificate = readTextFile(authorityFile(home, 'crt'));
  const privateKey = readTextFile(authorityFile(home, 'key'));
  const purpose = { kind: 'tls', hosts: [host] } as const;
  return certifyKey({ certificate, privateKey }, { commonName: 'orderer' }, purpose, publicKey);
}
