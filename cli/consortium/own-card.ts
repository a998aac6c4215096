/** Makes the keys of this machine's orderer, which never leave the machine, and its card. */
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { syncEntry } from '../../base/io/durable-folder.ts';
import { formatAddress } from '../../base/text.ts';
import { type Addresses, addressesError } from '../../ledger/config/addresses.ts';
import { memberNameError } from '../../ledger/config/consortium.ts';
import { type Card, type CardContent, signCard } from '../../ledger/consortium/card.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { isHostName, reachableHost, withoutBrackets } from '../machine/addresses.ts';
import { makeFolder } from '../machine/create-home.ts';
import { provideKey, writeDurably } from '../machine/durable-files.ts';
import { withLock } from '../machine/processes.ts';
import { listOrdererFolders } from '../machine/unit.ts';
import { formatCard } from '../network/card-file.ts';
import { ordererKeyFile } from '../network/create-network.ts';
import { keyFile, networkFile, ownCardFile } from '../network/home.ts';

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

export type CardOptions = Omit<CardContent, 'ordererKey' | 'clientKey'> & {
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
