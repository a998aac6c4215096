/** Creates, reads and changes the `orderer.json` of the orderers of a network. */

import { dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { locateJsonFault } from '../../base/json-fault.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { settingsRemedy } from '../../orderer/settings/settings-reader.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { idsUpTo } from '../machine/network-file.ts';
import { readFolderConfig } from '../machine/orderer-folder.ts';
import {
  type Access,
  apiHost,
  apiPort,
  apiUrl,
  canHoldSockets,
  metricsAddress,
  type Network,
  networkFile,
  openNetwork,
  ordererHome,
  type Provider,
  transportAddresses,
} from './home.ts';

/** Addresses or URLs, by consenter id. */
export type PerConsenter = Readonly<Record<string, string>>;

/** The settings written to `orderer.json`; others have their defaults. */
export type OrdererSettings = {
  readonly key?: string;
  readonly id: number;
  readonly api: {
    readonly access?: Access;
    readonly endpoints?: PerConsenter;
    readonly [name: string]: unknown;
  };
  readonly tls?: { readonly certificateFile?: string };
  readonly operations?: { readonly listen?: string };
  readonly durability?: 'sync' | 'memory';
  readonly transport: {
    readonly provider: Provider;
    readonly addresses?: PerConsenter;
    readonly fallback?: PerConsenter;
  };
};

export const settingsFile = (folder: string): string => join(folder, 'orderer.json');

/** Settings have the addresses of at least this many orderers, so that adding one rarely changes them. */
const listedOrderersMin = 16;

const listedIds = (
  { hosts, orderers }: Pick<Network, 'hosts' | 'orderers'>,
  id: number,
): number[] => idsUpTo(hosts?.length ?? Math.max(listedOrderersMin, id, ...orderers));

/** Returns the settings of orderer `id`. `fallbackHosts`: the machines, at interfaces other than their NICs. */
export function createSettings(
  { api, transport, ...others }: Omit<OrdererSettings, 'id'>,
  network: Omit<Network, 'channel'>,
  id: number,
  fallbackHosts = network.hosts,
): OrdererSettings {
  const all = listedIds(network, id);
  const endpoints = Object.fromEntries(all.map((id) => [id, apiUrl(network, id)]));
  // A new orderer uses the sockets of the others, even if TMPDIR has changed.
  const addresses = transportAddresses(
    network,
    transport.provider,
    all,
    folderOfSockets(transport),
  );
  // TCP is used if the RDMA device fails.
  const fallback =
    transport.provider === 'verbs'
      ? transportAddresses(
          { ...network, ...(fallbackHosts && { hosts: fallbackHosts }) },
          'tcp',
          all,
        )
      : undefined;
  return {
    ...others,
    id,
    api: { ...api, listen: `${apiHost(network, id)}:${apiPort(network, id)}`, endpoints },
    operations: { listen: metricsAddress(endpoints, id) },
    ...(network.tls && { tls: network.tls.settings }),
    transport: { ...transport, addresses, ...(fallback && { fallback }) },
  };
}

/** Such a fallback still helps if the driver fails, or if the memory for RDMA is used up. */
export function warnOfSharedFallback(hosts: readonly string[]): void {
  if (hosts.length === 0) return;
  console.error(
    `Warning: at ${hosts.join(', ')}, the fallback to TCP uses the NIC itself, so one broken cable ends both ways. --fallback names addresses of another interface.`,
  );
}

/** Gives the orderers of a local network the addresses of a new one, where they lack them. */
export async function addMissingAddresses(network: Network, added: OrdererSettings): Promise<void> {
  for (const id of network.orderers) {
    const settings = findSettings(network, id);
    if (settings === undefined || settings.api.endpoints?.[added.id] !== undefined) continue;
    const { api, transport } = settings;
    const endpoints = { ...added.api.endpoints, ...api.endpoints };
    const addresses = { ...added.transport.addresses, ...transport.addresses };
    const fallback = transport.fallback && { ...added.transport.fallback, ...transport.fallback };
    await writeJson(settingsFile(ordererHome(network.home, id)), {
      ...settings,
      api: { ...api, endpoints },
      transport: { ...transport, addresses, fallback },
    });
  }
}

/** Undefined if the orderers do not use sockets, or have no addresses yet. */
function folderOfSockets({
  provider,
  addresses,
}: OrdererSettings['transport']): string | undefined {
  const address = Object.values(addresses ?? {})[0];
  return provider === 'shm' && typeof address === 'string' ? dirname(address) : undefined;
}

/**
 * Gives the orderers of a network that is not running another folder for their sockets, if the first
 * one cannot be used, such as a temporary folder that was removed.
 */
export async function replaceLostSockets(network: Network): Promise<void> {
  for (const id of network.orderers) {
    const settings = findSettings(network, id);
    const folder = settings && folderOfSockets(settings.transport);
    if (settings === undefined || folder === undefined || canHoldSockets(folder)) continue;
    const addresses = transportAddresses(network, 'shm', listedIds(network, id));
    const file = settingsFile(ordererHome(network.home, id));
    await writeJson(file, { ...settings, transport: { ...settings.transport, addresses } });
  }
}

export const readSettings = ({ home }: Network, id: number): OrdererSettings =>
  readSettingsFile(settingsFile(ordererHome(home, id)));

/** Undefined if they cannot be read. The orderer reports that at its start, and the others run. */
export function findSettings(network: Network, id: number): OrdererSettings | undefined {
  return attempt(() => readSettings(network, id));
}

export function readSettingsFile(file: string): OrdererSettings {
  const json = readTextFile(file, settingsRemedy);
  try {
    return JSON.parse(json);
  } catch {
    throw new Failure(
      'configuration',
      `${file} is not valid JSON (${locateJsonFault(json)}): ${settingsRemedy}.`,
    );
  }
}

/**
 * Changes the `orderer.json` in each folder. Throws if an orderer would reject its new settings, and
 * otherwise returns the function that writes them all.
 */
export function prepareSettings(
  folders: readonly string[],
  change: (settings: OrdererSettings, folder: string) => OrdererSettings,
  environmentOf = (_folder: string): NodeJS.ProcessEnv => ({}),
): () => Promise<void> {
  const changes = folders.map((folder) => {
    const settings = change(readSettingsFile(settingsFile(folder)), folder);
    readFolderConfig(folder, JSON.stringify(settings), { environment: environmentOf(folder) });
    return { file: settingsFile(folder), settings };
  });
  return async () => {
    for (const { file, settings } of changes) await writeJson(file, settings);
  };
}

/** Changes the base port and the provider of a network that is not running. */
export async function changeEndpoints(
  network: Network,
  basePort: number,
  provider: Provider,
): Promise<Network> {
  const moved = { ...network, basePort };
  // The first orderer is last, because its settings tell a repeated command which provider the network has.
  const folders = moved.orderers.map((id) => ordererHome(moved.home, id)).reverse();
  await prepareSettings(folders, (settings) =>
    createSettings({ ...settings, transport: { provider } }, moved, settings.id),
  )();
  if (basePort !== network.basePort) await writeNetwork(moved.home, moved);
  return openNetwork(moved.home);
}

export function writeNetwork(
  folder: string,
  { home, faultModel, ...network }: Network,
): Promise<void> {
  const stated = faultModel !== 'byzantine' && { faultModel };
  return writeJson(networkFile(folder), { ...network, ...stated });
}

export function writeJson(file: string, value: object): Promise<void> {
  return writeDurably(file, `${JSON.stringify(value, null, 2)}\n`);
}
