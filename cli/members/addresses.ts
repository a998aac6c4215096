/** Sets the addresses of one orderer in the files of this machine. */

import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { type Administration, fetchConfig } from '../channel/administration.ts';
import { parseAddress } from '../machine/addresses.ts';
import { environmentOf, listOrdererFolders, readFolderConfig } from '../machine/orderer-folder.ts';
import { findNetwork } from '../network/home.ts';
import {
  type OrdererSettings,
  prepareSettings,
  writeNetwork,
} from '../network/orderer-settings.ts';

export function requireValidAddresses({ api, transport, fallback }: Addresses): void {
  for (const address of [api, transport, fallback]) {
    if (address !== undefined) parseAddress(address);
  }
}

/** Addresses of an orderer, as `host:port`. */
export type Addresses = {
  readonly api?: string | undefined;
  /** For the other orderers. */
  readonly transport?: string | undefined;
  /** The same, for TCP if the RDMA device fails. */
  readonly fallback?: string | undefined;
};

export const quoteForShell = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

export const addressFlags = (addresses: Addresses): string =>
  (['api', 'transport', 'fallback'] as const)
    .flatMap((name) => (addresses[name] ? [`--${name} ${quoteForShell(addresses[name])}`] : []))
    .join(' ');

/** Changes the `orderer.json` in each of the folders. If one would be invalid, none is changed. */
export async function setAddresses(
  folders: readonly string[],
  id: number,
  addresses: Addresses,
): Promise<void> {
  requireValidAddresses(addresses);
  const write = prepareSettings(
    folders,
    (settings, folder) => {
      const changed = withAddresses(settings, id, addresses);
      if (readFolderConfig(folder, JSON.stringify(changed)).transport.provider !== 'shm')
        return changed;
      throw new Failure('configuration', `${folder} uses shared memory, and no such addresses.`);
    },
    environmentOf,
  );
  await write();
}

function withAddresses(
  settings: OrdererSettings,
  id: number,
  { api, transport, fallback }: Addresses,
): OrdererSettings {
  const url = `${settings.tls?.certificateFile ? 'https' : 'http'}://${api}`;
  const { endpoints, listen } = settings.api;
  // An orderer that listens at all addresses, or behind a proxy, continues to do so.
  const isListening = settings.id === id && endpoints?.[id]?.endsWith(`//${listen}`);
  return {
    ...settings,
    api: {
      ...settings.api,
      ...(api && { endpoints: { ...endpoints, [id]: url } }),
      ...(api && isListening && { listen: api }),
    },
    transport: {
      ...settings.transport,
      ...(transport && { addresses: { ...settings.transport.addresses, [id]: transport } }),
      ...(fallback && { fallback: { ...settings.transport.fallback, [id]: fallback } }),
    },
  };
}

/**
 * Sets the addresses at the administrator of a network on several machines: for its commands, and in
 * the templates for later orderers.
 */
export async function recordAddresses(
  home: string,
  id: number,
  addresses: Addresses,
): Promise<void> {
  const network = findNetwork(home);
  if (network?.hosts === undefined) return;
  await setAddresses(listOrdererFolders(home), id, addresses);
  if (addresses.api === undefined) return;
  await writeNetwork(home, {
    ...network,
    addresses: { ...network.addresses, [id]: addresses.api },
  });
}

/**
 * Records the machine at which ssh reaches this orderer. Undefined forgets it, as for a successor that was installed by
 * hand. Otherwise changes of the clients, and the orderers' token, would go to the machine of its predecessor.
 */
export async function recordMachine(home: string, id: number, destination?: string): Promise<void> {
  const network = findNetwork(home);
  if (network === undefined || network.ssh?.[id] === destination) return;
  const { [id]: _, ...others } = network.ssh ?? {};
  const ssh = { ...others, ...(destination !== undefined && { [id]: destination }) };
  await writeNetwork(home, { ...network, ssh });
}

/** Makes the commands of the administrator's machine use the orderers and the fault model of the first channel. */
export async function recordMembers({ home, local, urls }: Administration): Promise<void> {
  const network = findNetwork(home);
  if (network === undefined || (network.hosts ?? local) === undefined) return;
  const { consenters, faultModel } = await fetchConfig(urls);
  const added = consenters
    .filter(({ id }) => network.hosts !== undefined && network.hosts[id - 1] === undefined)
    .map((consenter) => [consenter.id, formatAddress(consenter)]);
  const addresses = { ...Object.fromEntries(added), ...network.addresses };
  const orderers = consenters.map(({ id }) => id).sort((a, b) => a - b);
  await writeNetwork(home, {
    ...network,
    orderers,
    faultModel: faultModel.name,
    ...(added.length > 0 && { addresses }),
  });
}
