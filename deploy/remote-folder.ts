/** Creates the folder of an orderer for another machine, and the commands that start it there. */
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ClusterJson } from '../api/json-types.ts';
import { makeDurable, syncEntry } from '../orderer/runtime/durable-folder.ts';
import { joiningFile } from './cluster.ts';
import { Failure } from './failure.ts';
import {
  clientsFile,
  findNetwork,
  findOrdererFolders,
  isOwnAddress,
  metricsAddress,
  ordererHome,
  readGenesisFile,
  sharedFiles,
} from './home.ts';
import {
  createOrdererFolder,
  createSettings,
  makeKey,
  type OrdererSettings,
  ordererKeyFile,
  readSettingsFile,
  settingsFile,
} from './network.ts';

/** Addresses of an orderer on another machine, as `host:port`. */
export type RemoteAddresses = {
  /** Of the API. */
  readonly api?: string;
  /** For the other orderers. */
  readonly transport?: string;
  /** The same, for TCP if the RDMA device fails. */
  readonly fallback?: string;
  /** The `orderer.json` of another orderer, for all other settings. */
  readonly settings?: string;
  /** True if the addresses of the replaced orderer are the default. */
  readonly isReplacement?: boolean;
  /** How an orderer of the channel runs; undefined if none responded. */
  readonly running?: RunningOrderer | undefined;
};

export type RunningOrderer = Pick<ClusterJson, 'provider' | 'durability'>;

type PerConsenter = Readonly<Record<string, string>>;

/** The settings of an orderer that has these addresses, and is otherwise like another one. */
function createRemoteSettings(
  home: string,
  id: number,
  { settings, isReplacement, running, ...addresses }: RemoteAddresses,
): OrdererSettings {
  const template = settings ?? findSettings(home);
  const other = template === undefined ? hostSettings(home, running) : readSettingsFile(template);
  if (other.transport.provider === 'shm') {
    throw new Failure(
      'configuration',
      `${template} is for orderers on one machine. Name the orderer.json of an orderer of this channel with --settings <file>.`,
    );
  }
  const { endpoints } = other.api;
  const previous = other.transport as { addresses?: PerConsenter; fallback?: PerConsenter };
  const {
    api = isReplacement ? endpoints?.[id]?.replace(/^https?:\/\//, '') : undefined,
    transport = isReplacement ? previous.addresses?.[id] : undefined,
    fallback = isReplacement ? previous.fallback?.[id] : undefined,
  } = addresses;
  if (api === undefined || transport === undefined) {
    throw new Failure(
      'usage',
      'Name the addresses of the new orderer, such as --api 10.0.0.5:8001 --transport 10.0.0.5:7001.',
    );
  }
  if (previous.fallback !== undefined && fallback === undefined) {
    throw new Failure(
      'usage',
      'The orderers use transport.fallback: name the address with --fallback.',
    );
  }
  for (const address of [api, transport, fallback ?? api]) {
    if (/^(\[[\da-f:.]+\]|[^:/\s]+):\d{1,5}$/i.test(address)) continue;
    throw new Failure('usage', `An address must be host:port, not "${address}".`);
  }
  const allEndpoints = {
    ...endpoints,
    [id]: `${other.tls === undefined ? 'http' : 'https'}://${api}`,
  };
  return {
    ...other,
    id,
    operations: { listen: operationsAddress(other, allEndpoints, id) },
    api: { ...other.api, listen: api, endpoints: allEndpoints },
    transport: {
      ...other.transport,
      addresses: { ...previous.addresses, [id]: transport },
      ...(fallback && { fallback: { ...previous.fallback, [id]: fallback } }),
    },
  };
}

/** All addresses of the machine, if the other orderer uses them, or else only its own loopback. */
function operationsAddress(
  { operations }: OrdererSettings,
  endpoints: PerConsenter,
  id: number,
): string {
  const { listen = '' } = (operations ?? {}) as { readonly listen?: string };
  const isShared = listen === '' || /^(0\.0\.0\.0|\[::\]):/.test(listen);
  return isShared ? listen : metricsAddress(endpoints, id);
}

/** The settings of an orderer whose folder is on this machine. */
function findSettings(home: string): string | undefined {
  const ids = existsSync(home) ? findOrdererFolders(home) : [];
  return ids.map((id) => settingsFile(ordererHome(home, id))).find(existsSync);
}

/** The settings with which `network init --hosts` creates an orderer. */
function hostSettings(home: string, running: RunningOrderer | undefined): OrdererSettings {
  const network = findNetwork(home);
  if (running?.provider === 'verbs') {
    throw new Failure(
      'configuration',
      'The orderers use RDMA (verbs), and only their settings have the addresses of the devices. Name the orderer.json of one of them with --settings <file>.',
    );
  }
  if (network?.hosts !== undefined) {
    const durability = running?.durability ?? 'sync';
    const hasClients = existsSync(clientsFile(home));
    const api = { access: hasClients ? 'clients' : 'anyone', signForClients: hasClients } as const;
    return createSettings({ api, transport: { provider: 'tcp' }, durability }, network, 1);
  }
  throw new Failure(
    'configuration',
    `There is no orderer in ${home}. Name the orderer.json of another orderer with --settings <file>.`,
  );
}

/**
 * Creates the folder, unless `check` throws. It gets the new public key. An existing folder is kept
 * as `.old`.
 */
export async function createRemoteFolder(
  home: string,
  id: number,
  addresses: RemoteAddresses,
  check: (publicKey: string, api: string) => Promise<void>,
): Promise<void> {
  const settings = createRemoteSettings(home, id, addresses);
  const folder = ordererHome(home, id);
  const newFolder = `${folder}.new`;
  const genesis = readGenesisFile(home);
  rmSync(newFolder, { recursive: true, force: true });
  try {
    const publicKey = await makeKey(ordererKeyFile(newFolder));
    await createOrdererFolder(newFolder, genesis, settings);
    writeFileSync(joiningFile(newFolder), '');
    await makeDurable(newFolder);
    await check(publicKey, readAddresses(newFolder, id).api);
  } catch (error) {
    rmSync(newFolder, { recursive: true, force: true });
    throw error;
  }
  if (existsSync(folder)) {
    rmSync(`${folder}.old`, { recursive: true, force: true });
    renameSync(folder, `${folder}.old`);
  }
  renameSync(newFolder, folder);
  await syncEntry(home);
}

/** The API address and the address for other orderers in the settings of this folder. */
export function readAddresses(
  folder: string,
  id: number,
): { readonly api: string; readonly transport: string } {
  const { api, transport } = readSettingsFile(settingsFile(folder));
  const { endpoints } = api as { readonly endpoints: PerConsenter };
  return { api: endpoints[id]!, transport: (transport.addresses as PerConsenter)[id]! };
}

/** The commands that copy the orderer to its machine. Empty if it belongs on this one. */
export function copyCommands(folder: string, id: number): string {
  const host = new URL(readAddresses(folder, id).api).hostname.replace(/^\[|\]$/g, '');
  if (isOwnAddress(host)) return '';
  return `Copy the folder of orderer ${id} and the files of the network to its machine:
     ssh ${host} mkdir -p verbatim
     scp -rp ${sharedFiles(join(folder, '..')).join(' ')} ${folder} ${host}:verbatim/`;
}

/** The commands that start the orderer on its machine. */
export function startCommands(folder: string, id: number): string {
  const copy = copyCommands(folder, id);
  const home = copy === '' ? folder : `verbatim/${basename(folder)}`;
  const steps = [
    ...(copy === '' ? [] : [copy]),
    `In the orderer.json of every other orderer, set its address in transport.addresses. No restart is needed:
     "${id}": "${readAddresses(folder, id).transport}"`,
    `Start it on its machine:
     verbatim start --home ${home}`,
    'Run this command again. It adds the orderer to the channel.',
  ];
  return steps.map((step, index) => `${index + 1}. ${step}`).join('\n');
}
