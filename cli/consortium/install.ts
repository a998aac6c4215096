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
import { writeDurably } from '../machine/durable-files.ts';
import { operationsPortOffset } from '../machine/ports.ts';
import { listOrdererFolders } from '../machine/unit.ts';
import { keepOldFolder, requireRenamable } from '../members/procedure.ts';
import { createOrdererFolder, ordererKeyFile } from '../network/create-network.ts';
import {
  channelFile,
  genesisFile,
  isOwnAddress,
  ordererHome,
  readGenesisFile,
} from '../network/home.ts';
import type { OrdererSettings } from '../network/orderer-settings.ts';
import { hasKey, newOrdererFolder } from './own-card.ts';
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
  const isBehindNat = isIP(transport.host) !== 0 && !isOwnAddress(transport.host);
  return {
    id,
    api: { access: 'clients', signForClients: true, listen: listenAddress(api) },
    ...(operations.port !== transport.port && {
      operations: { listen: listenAddress(operations) },
    }),
    ...(addresses.api.startsWith('https:') && { tls: tlsFiles('..') }),
    transport: {
      provider: 'tcp',
      addresses: { [id]: addresses.transport },
      ...(isBehindNat && { listen: listenAddress(transport) }),
    },
  };
}

/** A name, or the address of a router, may lead to any address of this machine. */
function listenAddress({ host, port }: Address): string {
  if (isOwnAddress(host)) return formatAddress({ host, port });
  const hasIpv6 = Object.values(networkInterfaces())
    .flat()
    .some((entry) => entry?.family === 'IPv6' && !entry.internal && entry.scopeid === 0);
  return formatAddress({ host: hasIpv6 ? '::' : '0.0.0.0', port });
}

export type Installation = {
  readonly card: OwnPart;
  readonly settings: OrdererSettings;
  /** Block 0 or an anchor of each channel. That of the first channel comes first. */
  readonly roots: readonly Uint8Array[];
};

const genesisOf = (root: Uint8Array) => readAnchor(nodeCrypto, root).genesis;

/**
 * Returns the folder, which is complete or does not exist. One that has the key of the card stays as it is. An
 * orderer with another key is stopped, and its folder is kept as `.old`.
 */
export async function installOrderer(home: string, installation: Installation): Promise<string> {
  const { card, settings, roots } = installation;
  const [folder, unfinished] = [ordererHome(home, settings.id), newOrdererFolder(home)];
  const [first, ...further] = roots as [Uint8Array, ...Uint8Array[]];
  if (!hasKey(ordererKeyFile(unfinished), card.ordererKey)) {
    const isSameChain = () =>
      equalBytes(genesisOf(readGenesisFile(home)).hash, genesisOf(first).hash);
    if (holdsKeyOf(folder, card) && isSameChain()) return folder;
    throw new Failure(
      'configuration',
      `Orderer ${settings.id} was not installed: the key of its card is not in ${home}, or is that of an orderer with another number or chain. \`verbatim consortium card --new-orderer\` makes a card with a new key.`,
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
