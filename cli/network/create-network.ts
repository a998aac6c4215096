/** Creates the files of a local network: keys, block 0, and a folder for each orderer. */

import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { diskFolder } from '../../ledger/io/disk.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import { formatFileName } from '../../orderer/files/stored-format.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { createIncarnation } from '../../orderer/recovery/incarnation.ts';
import { version } from '../../orderer/runtime/version.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { createHome } from '../machine/create-home.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { idsUpTo } from '../machine/orderer-ids.ts';
import { createOwnClients } from './clients.ts';
import {
  apiHost,
  apiPort,
  clientMsp,
  findNetwork,
  genesisFile,
  keyFile,
  type Network,
  openNetwork,
  ordererHome,
  ordererMsp,
  type Provider,
} from './home.ts';
import {
  createSettings,
  type OrdererSettings,
  settingsFile,
  writeJson,
  writeNetwork,
} from './orderer-settings.ts';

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

/** Writes a new private key, readable by its owner only. Returns the public key in PEM. */
export async function makeKey(file: string): Promise<string> {
  const { signer, privateKeyPem } = generateSigner('ed25519');
  await mkdir(join(file, '..'), { recursive: true, mode: 0o700 });
  await writeDurably(file, privateKeyPem, { mode: 0o600, isNew: true });
  return signer.publicKeyPem;
}
