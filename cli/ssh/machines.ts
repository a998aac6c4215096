/** The machines of a network that its administrator reaches by ssh: their list in `network.json`, and the files that all share. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { type Administration, fetchConfig } from '../channel/administration.ts';
import { addressesAt } from '../consortium/install.ts';
import { withLock } from '../machine/processes.ts';
import { recordMachine } from '../members/addresses.ts';
import { readClients } from '../network/clients.ts';
import { clientsFile, openNetwork } from '../network/home.ts';
import { ask, findHost, onEach } from './connection.ts';
import { cardIn, type SharedFiles, sharedNames } from './requests.ts';

/** Throws a Failure if the orderers would reject the list of clients. */
export function readSharedFiles(home: string): SharedFiles {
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
