/**
 * Makes the keys of this machine's orderer, which never leave the machine, and its card. Then creates the folder of the
 * orderer that the card describes. It serves a member's `card` and `join`, and an owner's `--ssh`.
 */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { createWholeFolder, syncEntry } from '../../base/io/durable-folder.ts';
import { formatAddress } from '../../base/text.ts';
import { type Addresses, addressesError, hostAndPort } from '../../ledger/config/addresses.ts';
import { memberNameError } from '../../ledger/config/consortium.ts';
import { type Card, type CardContent, signCard } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { keyFilesOf, loadIdentity } from '../../orderer/files/identity.ts';
import {
  createChannelFolder,
  genesisFile as genesisName,
} from '../../orderer/host/channels/channel-folders.ts';
import { channelsFolderOf } from '../../orderer/host/rest/participation.ts';
import {
  type Address,
  isHostName,
  operationsPortOffset,
  reachableHost,
  withoutBrackets,
} from '../machine/addresses.ts';
import { makeFolder } from '../machine/create-home.ts';
import { hasKey, provideKey, writeDurably } from '../machine/durable-files.ts';
import { listOrdererFolders } from '../machine/orderer-folder.ts';
import { withLock } from '../machine/processes.ts';
import { keepOldFolder, requireRenamable } from '../members/procedure.ts';
import { formatCard } from '../network/card-file.ts';
import { createOrdererFolder } from '../network/create-network.ts';
import {
  channelFile,
  genesisFile,
  isOwnAddress,
  keyFile,
  networkFile,
  ordererHome,
  ordererKeyFile,
  ownCardFile,
  readOwnChain,
} from '../network/home.ts';
import type { OrdererSettings } from '../network/orderer-settings.ts';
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

type Installation = {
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
  holdsKeyOf(ordererHome(home, id), card.ordererKey) &&
  equalBytes(readOwnChain(home).genesis.hash, genesis);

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

export const holdsKeyOf = (folder: string, ordererKey: string): boolean =>
  keyFilesOf(ordererKeyFile(folder)).some((file) => hasKey(file, ordererKey));

/** Has the key until the orderer's number is known. It is then renamed, so a key gets an empty journal only once. */
export const newOrdererFolder = (home: string): string => join(home, 'orderer.new');

export function addressesAt(
  host: string,
  { apiPort = 8001, transportPort = 7001, tls = true } = {},
): Addresses {
  if (apiPort === transportPort)
    throw new Failure('usage', 'The API and the transport need different ports.');
  const bare = withoutBrackets(host).toLowerCase();
  const at = (port: number): string => formatAddress({ host: bare, port });
  const addresses = {
    api: `${tls ? 'https' : 'http'}://${at(apiPort)}`,
    transport: at(transportPort),
  };
  // A name that ends with a number is a mistyped address.
  const isName = isHostName(bare) && !/(^|\.)\d+$/.test(bare);
  const isHost = isIP(bare) === 0 ? isName : reachableHost(bare) === bare;
  if (isHost && addressesError(addresses) === undefined) return addresses;
  throw new Failure(
    'usage',
    `The host ${JSON.stringify(host)} must be a name in ASCII or an IP address at which other machines reach this one, without a port.`,
  );
}

type CardOptions = Omit<CardContent, 'ordererKey' | 'clientKey'> & {
  /** True if the card lists a key with which commands and gateways of this machine write. */
  readonly hasClient?: boolean;
  /** True if the card is not for the orderer that is installed here, but for one that replaces it. */
  readonly isNewOrderer?: boolean;
  /** The file of the orderer's key, which is created if it is missing. */
  readonly keyFile?: string;
};

/** Keeps the keys that exist, so the same options give the same card. */
export function provideCard(home: string, options: CardOptions): Promise<Card> {
  const { hasClient, isNewOrderer, keyFile: givenFile, ...content } = options;
  return withLock(`card ${home}`, async () => {
    const error = memberNameError(content.name);
    if (error !== undefined) throw new Failure('usage', `The card was not made: ${error}.`);
    requireServerHome(home);
    await makeFolder(home);
    const [installed] = listOrdererFolders(home);
    const signer =
      givenFile || installed === undefined || isNewOrderer || existsSync(newOrdererFolder(home))
        ? await provideKey(givenFile ?? ordererKeyFile(newOrdererFolder(home)))
        : loadIdentity(ordererKeyFile(installed), 'add --new-orderer');
    const client = hasClient ? await provideKey(keyFile(home, 'client')) : undefined;
    const card = signCard(
      { ...content, ...(client && { clientKey: client.publicKeyPem }) },
      signer,
      nodeCrypto,
    );
    await writeDurably(ownCardFile(home), formatCard(card.bytes));
    await syncEntry(dirname(home));
    return card;
  });
}

export function requireServerHome(home: string): void {
  if (!existsSync(networkFile(home)) && listOrdererFolders(home).length <= 1) return;
  throw new Failure(
    'configuration',
    `${home} is the folder of a whole network, and this command is for a server with one orderer. Set VERBATIM_HOME to another folder.`,
  );
}
