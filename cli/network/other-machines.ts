/**
 * Recognises orderers whose folders are here but run on other machines. Started from here, too, they
 * would begin a second chain with the same keys.
 */

import { lookup } from 'node:dns/promises';
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { diskFolder } from '../../base/io/disk.ts';
import { version } from '../../base/version.ts';
import { readIncarnation } from '../../orderer/recovery/incarnation.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { unitName } from '../machine/unit.ts';
import {
  apiHost,
  counterHome,
  findOrdererFolders,
  isOwnAddress,
  type Network,
  ordererHome,
  sharedFiles,
} from './home.ts';
import { findSettings, type OrdererSettings, writeNetwork } from './orderer-settings.ts';

/** How the orderers of a network with `hosts` get to their machines. */
export function describeInstallation(home: string): string {
  const files = sharedFiles(home).map((file) => basename(file));
  const counter = existsSync(counterHome(home, 1))
    ? ' It also needs counter<i>/, which runs under another user than the orderer, as docs/fault-models.md shows.'
    : '';
  return `Machine i needs ${files.join(', ')} and orderer<i>/.${counter} Start the orderer there with \`systemctl start ${unitName('<i>')}\` if it is installed as in docs/operations.md, or else with \`verbatim server start --home <folder>/orderer<i>\`.`;
}

/** Throws if the whole network runs on other machines, or may do so. */
export async function requireThisMachine(network: Network): Promise<void> {
  if (network.hosts !== undefined) {
    throw new Failure(
      'configuration',
      `The orderers of this network run on other machines: ${network.orderers.map((id) => apiHost(network, id)).join(', ')}. ${describeInstallation(network.home)} \`verbatim status\` shows them from here.`,
    );
  }
  if (network.version !== undefined || (await hasBeenStarted(network))) return;
  const providers = readTransports(network).map(({ provider }) => provider);
  if (providers.length === 0 || providers.every((provider) => provider === 'shm')) return;
  throw new Failure(
    'configuration',
    `The network in ${network.home} was never started here. Version 0.1.0 created it for ${providers[0]}, as for several machines. If its orderers run on other machines, they must not be started here again: move orderer<i>/ out of that folder, and set VERBATIM_API to the URL of an orderer. If they are to run on this machine, type \`verbatim network up --here\` once.`,
  );
}

/** Makes `requireThisMachine` accept a network that version 0.1.0 created. */
export async function assignToThisMachine(network: Network): Promise<void> {
  if (network.hosts === undefined) await writeNetwork(network.home, { ...network, version });
}

/** The address of another machine on which this orderer runs; undefined if it belongs here. */
export async function findOtherMachine(network: Network, id: number): Promise<string | undefined> {
  const own = findSettings(network, id)?.transport;
  // Behind NAT, its address for the others is not one of this machine.
  if (own && 'listen' in own && own.listen) return undefined;
  for (const transport of readTransports(network)) {
    const address = transport.provider === 'shm' ? undefined : transport.addresses?.[id];
    if (address !== undefined && (await isOtherMachine(address.replace(/:\d+$/, ''))))
      return address;
  }
  return undefined;
}

/** True if any orderer with a folder here was started, also one that is not a member. */
async function hasBeenStarted({ home }: Network): Promise<boolean> {
  const starts = findOrdererFolders(home).map((id) =>
    readIncarnation(diskFolder(ordererHome(home, id))),
  );
  const incarnations = await Promise.all(starts.map((start) => start.catch(() => undefined)));
  return incarnations.some((incarnation = 0) => incarnation > 0);
}

/** The transport settings of all orderers with readable settings. */
const readTransports = (network: Network): OrdererSettings['transport'][] =>
  network.orderers.flatMap((id) => findSettings(network, id)?.transport ?? []);

async function isOtherMachine(host: string): Promise<boolean> {
  if (/^(0\.0\.0\.0|\[::\])$/.test(host)) return false;
  // A name that cannot be resolved now may be one of this machine.
  const addresses = await lookup(withoutBrackets(host), { all: true }).catch(() => []);
  return addresses.length > 0 && !addresses.some(({ address }) => isOwnAddress(address));
}
