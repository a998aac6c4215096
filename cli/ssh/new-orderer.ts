/** The two steps of a new orderer on another machine: it makes its keys and shows its card, and is then installed. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { toBase64 } from '../../base/text.ts';
import { addressesError, isSamePlace } from '../../ledger/config/addresses.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { clockAheadMsMax } from '../../ledger/types.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { tlsFiles } from '../consortium/install.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { writeDurably, writeSecret } from '../machine/durable-files.ts';
import { unitName } from '../machine/unit.ts';
import { caFile, openNetwork, readGenesisFile } from '../network/home.ts';
import { type PerConsenter, readSettings } from '../network/orderer-settings.ts';
import { fetchNetworkState } from '../network/orderers.ts';
import { type Goal, waitForState } from '../supervisor/orderer-state.ts';
import { ask } from './connection.ts';
import { readSharedFiles } from './machines.ts';
import { type CardRequest, cardIn, publicKeyIn } from './requests.ts';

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
