/** Creates the files of a local network: keys, block 0, and a folder for each orderer and counter. */

import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { roles } from '../../api/access/roles.ts';
import { diskFolder } from '../../base/io/disk.ts';
import { version } from '../../base/version.ts';
import { createCounter } from '../../counter/process/folder.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { type GenesisOptions, makeGenesis } from '../../ledger/config/genesis.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { type Card, consenterOf } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import { formatFileName } from '../../orderer/files/stored-format.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { createIncarnation } from '../../orderer/recovery/incarnation.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { createHome } from '../machine/create-home.ts';
import { provideKey } from '../machine/durable-files.ts';
import { idsUpTo } from '../machine/network-file.ts';
import { toCounterEntry } from '../supervisor/counters.ts';
import { createOwnClients } from './clients.ts';
import { isFastPathDefault } from './fast-path.ts';
import {
  type Access,
  apiHost,
  apiPort,
  clientMsp,
  counterHome,
  findNetwork,
  genesisFile,
  keyFile,
  type Network,
  openNetwork,
  ordererHome,
  ordererKeyFile,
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

export type Writers = 'listed' | 'anyone';

export type NetworkOptions = Pick<Network, 'channel' | 'basePort' | 'hosts' | 'faultModel'> & {
  /** Number of orderers. */
  readonly orderers: number;
  readonly writers: Writers;
  readonly durability: 'sync' | 'memory';
  /** Transport between the orderers. Default: shm. */
  readonly provider?: Provider;
  /** For `verbs` with `hosts`: the address of each machine for TCP. Default: `hosts`. */
  readonly fallback?: readonly string[];
  /** Default: `owner` on one machine, `clients` on several. */
  readonly access?: Access;
  /** Default: `isFastPathDefault`. */
  readonly fastPath?: boolean;
  /** Default: true. */
  readonly strictBlocks?: boolean;
  /** Default: true. */
  readonly proofs?: boolean;
  /** Default: true. */
  readonly hardened?: boolean;
  /** Public keys of further listed clients, in PEM. */
  readonly writerKeys?: readonly string[];
  /** Orderers that have made their keys on their own machines, by id from 1. They get no folders here. */
  readonly cards?: readonly Card[];
};

/**
 * Larger batches save a tenth of the CPU under full load. Not where signatures are verified: that
 * would take longer for one batch than the timeouts allow.
 */
export const unverifiedSettings = { batchEnvelopesMax: 2_500 };

/** Creates the network. `home` is complete, with the files of `complete`, or does not exist. */
export async function initNetwork(
  home: string,
  options: NetworkOptions,
  complete?: (folder: string) => Promise<void>,
): Promise<Network> {
  await createHome(home, findNetwork, async (folder) => {
    await createFiles(folder, home, options);
    await complete?.(folder);
  });
  return openNetwork(home);
}

async function createFiles(folder: string, home: string, options: NetworkOptions): Promise<void> {
  const { channel, basePort, writers, durability, cards } = options;
  const {
    fastPath = isFastPathDefault,
    strictBlocks = true,
    hardened = true,
    proofs = true,
  } = options;
  const apis = cards?.map(({ addresses }) => addresses.api.replace(/^https?:\/\//, ''));
  const hosts = apis?.map((address) => address.replace(/:\d+$/, '')) ?? options.hosts;
  const { provider = hosts === undefined ? 'shm' : 'tcp', faultModel = 'byzantine' } = options;
  const client = (await provideKey(keyFile(folder, 'client'))).publicKeyPem;
  const administrator = (await provideKey(keyFile(folder, 'admin'))).publicKeyPem;
  const orderers = idsUpTo(cards?.length ?? options.orderers);
  const createdHere = cards ? [] : orderers;
  const network = {
    home,
    channel,
    basePort,
    orderers,
    ...(hosts && { hosts }),
    ...(apis && { addresses: Object.fromEntries(apis.map((api, index) => [index + 1, api])) }),
    faultModel,
    version,
  };
  const consenters: ConsenterEntry[] = (cards ?? []).map((card, index) =>
    consenterOf(card, index + 1, ordererMsp),
  );
  for (const id of createdHere) {
    const identity = (await provideKey(ordererKeyFile(ordererHome(folder, id)))).publicKeyPem;
    const counter =
      faultModel === 'hybrid'
        ? await createCounter(counterHome(folder, id), { isMovable: hosts !== undefined })
        : undefined;
    consenters.push({
      id,
      host: withoutBrackets(apiHost(network, id)),
      port: apiPort(network, id),
      mspId: ordererMsp,
      identity,
      counter: counter && toCounterEntry(counter),
    });
  }
  const administrators = [serializedIdentity(clientMsp, administrator)];
  const block = createGenesisBlock({
    channel,
    writers,
    consenters,
    administrators,
    clientKey: client,
    writerKeys: options.writerKeys,
    settings: { fastPath, faultModel, strictBlocks, hardened, proofs },
  });
  await writeFile(genesisFile(folder), block);
  const { access = hosts === undefined ? 'owner' : 'clients' } = options;
  if (access === 'clients') await createOwnClients(folder, { ownRoles: roles });
  // Otherwise the orderers would sign data for every host that reaches the API.
  const api = { access, signForClients: hosts === undefined || access === 'clients' };
  const settings = { api, transport: { provider }, durability };
  await Promise.all(
    createdHere.map((id) =>
      createOrdererFolder(
        ordererHome(folder, id),
        block,
        createSettings(settings, network, id, options.fallback),
      ),
    ),
  );
  await writeNetwork(folder, network);
}

type NewChannel = Omit<GenesisOptions, 'writers' | 'timestampMs' | 'nonce'> & {
  readonly writers: Writers;
  readonly clientKey: string | undefined;
  readonly writerKeys?: readonly string[] | undefined;
};

export function createGenesisBlock(options: NewChannel): Uint8Array {
  const { writers, clientKey, writerKeys = [], settings, ...channel } = options;
  const further = writerKeys.map((key) => serializedIdentity(clientMsp, key));
  return makeGenesis({
    ...channel,
    writers:
      writers === 'anyone'
        ? 'anyone'
        : [...listedWriters(clientKey, channel.consenters), ...further],
    settings: { ...settings, ...(writers === 'anyone' && unverifiedSettings) },
    timestampMs: Date.now(),
    nonce: randomBytes(24),
  });
}

/**
 * Writers of the policy `listed`: the client, and the orderers, which may sign for clients without
 * a key.
 */
export function listedWriters(
  clientKey: string | undefined,
  consenters: readonly ConsenterEntry[],
): Uint8Array[] {
  return [
    ...(clientKey === undefined ? [] : [serializedIdentity(clientMsp, clientKey)]),
    ...consenters.map(identityOf),
  ];
}

export const identityOf = ({ mspId, identity }: ConsenterEntry): Uint8Array =>
  serializedIdentity(mspId, identity);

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
