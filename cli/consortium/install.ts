/** Creates the folder of the orderer that a card of this machine describes. */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { createWholeFolder } from '../../base/io/durable-folder.ts';
import { formatAddress } from '../../base/text.ts';
import { hostAndPort } from '../../ledger/config/addresses.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { keyFilesOf } from '../../orderer/files/identity.ts';
import {
  createChannelFolder,
  genesisFile as genesisName,
} from '../../orderer/host/channels/channel-folders.ts';
import { channelsFolderOf } from '../../orderer/host/rest/participation.ts';
import type { Address } from '../machine/addresses.ts';
import { hasKey, writeDurably } from '../machine/durable-files.ts';
import { operationsPortOffset } from '../machine/ports.ts';
import { listOrdererFolders } from '../machine/unit.ts';
import { keepOldFolder, requireRenamable } from '../members/procedure.ts';
import { createOrdererFolder, ordererKeyFile } from '../network/create-network.ts';
import {
  channelFile,
  genesisFile,
  isOwnAddress,
  ordererHome,
  readOwnChain,
} from '../network/home.ts';
import type { OrdererSettings } from '../network/orderer-settings.ts';
import { newOrdererFolder } from './own-card.ts';
import { stopOrderer } from './service.ts';

/** What a card, or the config that has taken it in, says about this machine's orderer. */
export type OwnPart = Pick<Card, 'name' | 'ordererKey' | 'addresses'>;

export const tlsFiles = (home: string) => ({
  certificateFile: join(home, 'tls', 'tls.crt'),
  keyFile: join(home, 'tls', 'tls.key'),
});

export const apiAddressOf = ({ addresses }: OwnPart): Address => hostAndPort(addresses.api);

/** They name no other orderer, because the chain has those addresses. */
export function ownSettings(card: OwnPart, id: number): OrdererSettings {
  const { addresses } = card;
  const [api, transport] = [apiAddressOf(card), hostAndPort(addresses.transport)];
  const operations = { host: api.host, port: api.port + operationsPortOffset };
  const listenAt = (address: Address) => formatAddress(listenAddress(address));
  const isBehindNat = isIP(transport.host) !== 0 && !isOwnAddress(transport.host);
  return {
    id,
    api: { access: 'clients', signForClients: true, listen: listenAt(api) },
    ...(operations.port !== transport.port && {
      operations: { listen: listenAt(operations) },
    }),
    ...(addresses.api.startsWith('https:') && { tls: tlsFiles('..') }),
    transport: {
      provider: 'tcp',
      addresses: { [id]: addresses.transport },
      ...(isBehindNat && { listen: listenAt(transport) }),
    },
  };
}

/** A name, or the address of a router, may lead to any address of this machine. */
export function listenAddress({ host, port }: Address): Address {
  if (isOwnAddress(host)) return { host, port };
  const hasIpv6 = Object.values(networkInterfaces())
    .flat()
    .some((entry) => entry?.family === 'IPv6' && !entry.internal && entry.scopeid === 0);
  return { host: hasIpv6 ? '::' : '0.0.0.0', port };
}

export type Installation = {
  readonly card: OwnPart;
  readonly settings: OrdererSettings;
  /** Block 0 or an anchor of each channel. That of the first channel comes first. */
  readonly roots: readonly Uint8Array[];
};

const genesisOf = (root: Uint8Array) => readAnchor(nodeCrypto, root).genesis;

export const newCardAdvice = '`verbatim consortium card --new-orderer` makes a card with a new key';

/** A key has one journal, so its orderer keeps its number and its chain. `genesis`: the hash of block 0. */
export const isInstalledAs = (
  home: string,
  card: OwnPart,
  id: number,
  genesis: Uint8Array,
): boolean =>
  holdsKeyOf(ordererHome(home, id), card) && equalBytes(readOwnChain(home).genesis.hash, genesis);

/**
 * Returns the folder, which is complete or does not exist. One that has the key of the card stays as it is. An
 * orderer with another key is stopped, and its folder is kept as `.old`.
 */
export async function installOrderer(home: string, installation: Installation): Promise<string> {
  const { card, settings, roots } = installation;
  const [folder, unfinished] = [ordererHome(home, settings.id), newOrdererFolder(home)];
  const [first, ...further] = roots as [Uint8Array, ...Uint8Array[]];
  if (!hasKey(ordererKeyFile(unfinished), card.ordererKey)) {
    if (isInstalledAs(home, card, settings.id, genesisOf(first).hash)) return folder;
    throw new Failure(
      'configuration',
      `Orderer ${settings.id} was not installed: the key of its card is not in ${home}, or is that of an orderer with another number or chain. ${newCardAdvice}.`,
    );
  }

  async function fill(): Promise<void> {
    await createOrdererFolder(unfinished, genesisOf(first).bytes, settings);
    for (const root of further) {
      const { channel, hash: genesis } = genesisOf(root);
      const owner = { orderer: settings.id, genesis };
      await createChannelFolder(
        channelsFolderOf(unfinished),
        channel,
        { [genesisName]: root },
        owner,
      );
    }
  }
  async function onDurable(): Promise<void> {
    for (const earlier of new Set([...listOrdererFolders(home), ...[folder].filter(existsSync)])) {
      requireRenamable(earlier);
      await stopOrderer(earlier);
      keepOldFolder(earlier);
      console.error(`The earlier orderer is stopped, and its folder is kept as ${earlier}.old.`);
    }
    await writeDurably(genesisFile(home), first);
    for (const root of further) {
      const file = channelFile(home, genesisOf(root).channel);
      await mkdir(dirname(file), { recursive: true });
      await writeDurably(file, root);
    }
  }
  await createWholeFolder(folder, fill, { unfinished, kept: 'key.pem', onDurable });
  return folder;
}

export const nextKeyFile = (folder: string): string => `${ordererKeyFile(folder)}.next`;

export const holdsKeyOf = (folder: string, { ordererKey }: Pick<Card, 'ordererKey'>): boolean =>
  keyFilesOf(ordererKeyFile(folder)).some((file) => hasKey(file, ordererKey));
