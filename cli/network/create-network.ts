/** Creates the files of a local network: keys, block 0, and a folder for each orderer. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { diskFolder } from '../../ledger/io/disk.ts';
import { locateJsonFault } from '../../ledger/json-fault.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import { formatFileName } from '../../orderer/files/stored-format.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { createIncarnation } from '../../orderer/recovery/incarnation.ts';
import { version } from '../../orderer/runtime/version.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { settingsRemedy } from '../../orderer/settings/settings-reader.ts';
import { createHome } from '../machine/create-home.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { Failure } from '../terminal/failure.ts';
import { createOwnClients } from './clients.ts';
import {
  apiHost,
  apiPort,
  apiUrl,
  canHoldSockets,
  clientMsp,
  findNetwork,
  genesisFile,
  keyFile,
  metricsAddress,
  type Network,
  networkFile,
  openNetwork,
  ordererHome,
  ordererMsp,
  type Provider,
  transportAddresses,
} from './home.ts';

export type NetworkOptions = Pick<Network, 'channel' | 'basePort' | 'hosts'> & {
  /** Number of orderers. */
  readonly orderers: number;
  readonly writers: 'listed' | 'anyone';
  readonly durability: 'sync' | 'memory';
  /** Transport between the orderers. Default: shm. */
  readonly provider?: Provider;
  /** Default: `owner` on one machine, `clients` on several. */
  readonly access?: OrdererConfig['api']['access'];
};

/** Maximum number of orderers. It keeps their API ports and operations ports (100 higher) apart. */
export const orderersMax = 16;

export const idsUpTo = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1);

/**
 * Larger batches save a tenth of the CPU under full load. Not where signatures are verified: that
 * would take longer for one batch than the timeouts allow.
 */
export const unverifiedSettings = { batchEnvelopesMax: 2_500 };

/** Creates the network. `home` is complete, or does not exist. */
export async function initNetwork(home: string, options: NetworkOptions): Promise<Network> {
  await createHome(home, findNetwork, (folder) => createFiles(folder, home, options));
  return openNetwork(home);
}

async function createFiles(folder: string, home: string, options: NetworkOptions): Promise<void> {
  const { channel, basePort, writers, durability, hosts } = options;
  const { provider = hosts === undefined ? 'shm' : 'tcp' } = options;
  const client = await makeKey(keyFile(folder, 'client'));
  const administrator = await makeKey(keyFile(folder, 'admin'));
  const orderers = idsUpTo(options.orderers);
  const network = { home, channel, basePort, orderers, ...(hosts && { hosts }), version };
  const consenters: ConsenterEntry[] = [];
  for (const id of network.orderers) {
    consenters.push(await makeConsenter(ordererKeyFile(ordererHome(folder, id)), network, id));
  }
  const block = makeGenesis({
    channel,
    consenters,
    writers: writers === 'anyone' ? 'anyone' : listedWriters(client, consenters),
    administrators: [serializedIdentity(clientMsp, administrator)],
    settings: writers === 'anyone' ? unverifiedSettings : {},
    timestampMs: Date.now(),
    nonce: randomBytes(24),
  });
  await writeFile(genesisFile(folder), block);
  const { access = hosts === undefined ? 'owner' : 'clients' } = options;
  if (access === 'clients') await createOwnClients(folder);
  // Not for all hosts that reach the API.
  const api = { access, signForClients: hosts === undefined || access === 'clients' };
  const settings = { api, transport: { provider }, durability };
  await Promise.all(
    network.orderers.map((id) =>
      createOrdererFolder(ordererHome(folder, id), block, createSettings(settings, network, id)),
    ),
  );
  await writeNetwork(folder, network);
}

/**
 * Writers of the policy `listed`: the client, and the orderers, which may sign for clients without
 * a key.
 */
export function listedWriters(
  clientKey: string,
  consenters: readonly ConsenterEntry[],
): Uint8Array[] {
  return [
    serializedIdentity(clientMsp, clientKey),
    ...consenters.map(({ mspId, identity }) => serializedIdentity(mspId, identity)),
  ];
}

export const ordererKeyFile = (folder: string): string => join(folder, 'key.pem');

/** Creates the key of an orderer. Returns its entry for the channel config. */
export async function makeConsenter(
  file: string,
  network: Pick<Network, 'basePort' | 'hosts'>,
  id: number,
): Promise<ConsenterEntry> {
  return createConsenter(await makeKey(file), network, id);
}

/** The entry of an orderer for the channel config. `identity`: its public key. */
export function createConsenter(
  identity: string,
  network: Pick<Network, 'basePort' | 'hosts'>,
  id: number,
): ConsenterEntry {
  const [host, port] = [apiHost(network, id).replace(/[[\]]/g, ''), apiPort(network, id)];
  return { id, host, port, mspId: ordererMsp, identity };
}

/** See `docs/compatibility.md`. */
const storedFormat = 6;

/** Creates the initial files of an orderer, except its key. */
export async function createOrdererFolder(
  folder: string,
  genesisBlock: Uint8Array,
  settings: OrdererSettings,
): Promise<void> {
  const genesis = headerHash(nodeCrypto.sha256, parseBlock(genesisBlock)!.header);
  const home = diskFolder(folder);
  await writeJson(settingsFile(folder), settings);
  // Settings without `api.access` are those of an earlier network, and keep its default.
  if (settings.api.access !== undefined)
    await writeFile(join(folder, formatFileName), `${storedFormat}\n`);
  await createIncarnation(home);
  await createStore(home);
  await createJournal({ folder: home.folder('journal'), orderer: settings.id, genesis });
}

/** The settings written to `orderer.json`; others have their defaults. */
export type OrdererSettings = {
  readonly id: number;
  readonly api: {
    readonly access?: OrdererConfig['api']['access'];
    readonly endpoints?: Readonly<Record<string, string>>;
    readonly [name: string]: unknown;
  };
  readonly tls?: { readonly certificateFile?: string };
  readonly operations?: object;
  readonly durability?: 'sync' | 'memory';
  readonly transport: {
    readonly provider: Provider;
    readonly addresses?: object;
    readonly fallback?: object;
  };
};

export const settingsFile = (folder: string): string => join(folder, 'orderer.json');

/**
 * Returns the settings of orderer `id`. They include the addresses of all orderers up to
 * `orderersMax`, so that others can be added without changing them.
 */
export function createSettings(
  { api, transport, ...others }: Omit<OrdererSettings, 'id'>,
  network: Omit<Network, 'channel'>,
  id: number,
): OrdererSettings {
  const all = idsUpTo(network.hosts?.length ?? orderersMax);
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
    transport.provider === 'verbs' ? transportAddresses(network, 'tcp', all) : undefined;
  return {
    ...others,
    id,
    api: { ...api, listen: `${apiHost(network, id)}:${apiPort(network, id)}`, endpoints },
    operations: { listen: metricsAddress(endpoints, id) },
    ...(network.tls && { tls: network.tls.settings }),
    transport: { ...transport, addresses, ...(fallback && { fallback }) },
  };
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
    const file = settingsFile(ordererHome(network.home, id));
    if (!existsSync(file)) continue;
    // An orderer reports unreadable settings at its start, and the others run.
    const settings = await readSettings(network, id).catch(() => undefined);
    const folder = settings && folderOfSockets(settings.transport);
    if (settings === undefined || folder === undefined || canHoldSockets(folder)) continue;
    const addresses = transportAddresses(network, 'shm', idsUpTo(orderersMax));
    await writeJson(file, { ...settings, transport: { ...settings.transport, addresses } });
  }
}

export async function readSettings({ home }: Network, id: number): Promise<OrdererSettings> {
  return readSettingsFile(settingsFile(ordererHome(home, id)));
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

/** Changes the base port and the provider of a network that is not running. */
export async function changeEndpoints(
  network: Network,
  basePort: number,
  provider: Provider,
): Promise<Network> {
  const moved = { ...network, basePort };
  // All of them first: if one cannot be read, nothing is changed.
  const current = await Promise.all(moved.orderers.map((id) => readSettings(network, id)));
  for (const [index, id] of moved.orderers.entries()) {
    const settings = createSettings({ ...current[index]!, transport: { provider } }, moved, id);
    await writeJson(settingsFile(ordererHome(moved.home, id)), settings);
  }
  await writeNetwork(moved.home, moved);
  return openNetwork(moved.home);
}

export function writeNetwork(folder: string, { home, ...network }: Network): Promise<void> {
  return writeJson(networkFile(folder), network);
}

/** Writes a new private key, readable by its owner only. Returns the public key in PEM. */
export async function makeKey(file: string): Promise<string> {
  const { signer, privateKeyPem } = generateSigner('ed25519');
  await mkdir(join(file, '..'), { recursive: true, mode: 0o700 });
  await writeDurably(file, privateKeyPem, { mode: 0o600, isNew: true });
  return signer.publicKeyPem;
}

export function writeJson(file: string, value: object): Promise<void> {
  return writeDurably(file, `${JSON.stringify(value, null, 2)}\n`);
}
