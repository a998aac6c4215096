/** `verbatim network attach`: takes over machines whose orderers were installed by hand, or restored from a backup. */
import { randomBytes } from 'node:crypto';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import type { Administration } from '../channel/administration.ts';
import { fetchConfig } from '../channel/config-change.ts';
import { addressesAt } from '../consortium/own-card.ts';
import { recordMachine } from '../members/addresses.ts';
import { openNetwork } from '../network/home.ts';
import { ask, findHost, onEach } from './connection.ts';
import { chainOf, readSharedFiles } from './machines.ts';
import { cardIn, requireOwnMachines } from './new-orderer.ts';

export async function attachMachines(
  { home, urls }: Administration,
  destinations: readonly string[],
): Promise<string> {
  const { ssh = {} } = openNetwork(home);
  const chain = chainOf(home);
  // Known machines need no proof, so that they can be started while no orderer runs.
  const unknown = destinations.filter((each) => !Object.values(ssh).includes(each));
  if (unknown.length > 0) {
    const config = await fetchConfig(urls);
    const found = await onEach(unknown, (each) => identify(each, chain, config));
    requireOwnMachines(found);
    for (const { id, destination } of found) await recordMachine(home, id, destination);
  }
  const files = readSharedFiles(home);
  await onEach(destinations, (each) => ask(each, chain, { kind: 'start', files }));
  return Object.entries(openNetwork(home).ssh ?? {})
    .filter(([, destination]) => destinations.includes(destination))
    .map(([id, destination]) => `Orderer ${id} runs on ${destination}.`)
    .join('\n');
}

/** The machine proves which orderer it has, by signing a card with a name that is new. */
async function identify(destination: string, chain: string, { consenters }: ChannelConfig) {
  const name = `n${randomBytes(15).toString('hex')}`;
  const addresses = addressesAt(await findHost(destination));
  const card = cardIn(
    await ask(destination, chain, { kind: 'identify', name, addresses }),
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
