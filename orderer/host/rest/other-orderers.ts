/**
 * Where and how a channel of a REST orderer reads the chains of the others: by its key once the chain has addresses or
 * the orderer has an introduction, and otherwise with the token that the orderers share.
 */

import { existsSync } from 'node:fs';
import { formatAddress } from '../../../base/text.ts';
import type { Fetch } from '../../../client/transport/fetch.ts';
import { createKeyFetch, firstAccepted } from '../../../client/transport/key-connection.ts';
import { RemoteChain } from '../../../client/transport/remote-chain.ts';
import type { ChannelConfig } from '../../../ledger/config/config.ts';
import type { Consenter } from '../../../ledger/config/membership.ts';
import { publicKeyId } from '../../../ledger/public-key.ts';
import { ordererKeysOf } from '../../api-adapter/api-adapter.ts';
import { keyFilesOf } from '../../files/identity.ts';
import { introductionFile, readIntroduction } from '../../files/introduction.ts';
import { LiveFiles } from '../../files/live-files.ts';
import type { Log } from '../../observability/log.ts';
import type { RemoteChains } from '../../reconfiguration/chain-follower.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { guardOf, readKeyIdentities } from './key-identities.ts';
import { keyFailureLogger } from './peer-fetch.ts';

type OtherOrderersOptions = {
  readonly settings: () => OrdererConfig;
  /** The newest config in the own ledger. */
  readonly config: () => ChannelConfig;
  /** Sends the shared token, if there is one. */
  readonly peerFetch: Fetch;
  readonly log: Log;
};

/** A fetch keeps connections open, and there is one for each key that a config has listed. */
const keptFetchesMax = 256;

export function otherOrderers({
  settings,
  config,
  peerFetch,
  log,
}: OtherOrderersOptions): RemoteChains & { fetchAt(address: string, expected?: Consenter): Fetch } {
  const atStart = settings();
  const { id: self, home, key, api, tls } = atStart;
  const logFailures = keyFailureLogger(log);
  const files = new LiveFiles({
    files: [...keyFilesOf(key), introductionFile(home)],
    read() {
      const introduction = readIntroduction(home);
      const identities = readKeyIdentities(key, introduction?.proposal);
      return { introduction, identities, fetches: new Map<string, Fetch[]>() };
    },
    onError: (why) =>
      log({ level: 'error', message: 'introduction not read again, using the previous one', why }),
  });

  /** A config that lists this orderer is newer than its introduction. */
  function introducedUrls(): Readonly<Record<string, string>> {
    const { introduction, identities } = files.get();
    if (introduction === undefined) return {};
    const listed = ordererKeysOf(config());
    return identities.some(({ id }) => listed.includes(id)) ? {} : introduction.urls;
  }

  /** With TLS, an orderer expects it of the others, too: it must not send its token unencrypted. */
  const listedUrl = (consenter: Consenter): string =>
    consenter.addresses?.api ??
    `${tls.certificateFile === undefined ? 'http' : 'https'}://${formatAddress(consenter)}`;

  function fetchAt(address: string, expected: Consenter | undefined): Fetch {
    const { introduction, identities, fetches } = files.get();
    const { consenters, consortium } = config();
    if (!introduction && ![expected, ...consenters].some((each) => each?.addresses))
      return peerFetch;
    const isOwnChoice = Object.values(settings().api.endpoints).includes(address);
    const name = `${isOwnChoice} ${expected?.identity}`;
    if (!fetches.has(name)) {
      if (fetches.size === keptFetchesMax) fetches.clear();
      const guard = isOwnChoice ? undefined : guardOf(atStart);
      const serverKey = expected && publicKeyId(expected.identity);
      fetches.set(
        name,
        identities.map((identity) => createKeyFetch({ identity, guard, serverKey })),
      );
    }
    // The new orderer of a single owner may have the token in place of a proposal.
    const hasToken = consortium === undefined && existsSync(api.tokenFile);
    return logFailures(firstAccepted([...fetches.get(name)!, ...(hasToken ? [peerFetch] : [])]));
  }

  return {
    fetchAt,
    addresses: ({ consenters }) =>
      [
        ...Object.entries(settings().api.endpoints),
        ...consenters.map((each) => [each.id, listedUrl(each)] as const),
        ...Object.entries(introducedUrls()),
      ].flatMap(([id, url]) => (Number(id) === self ? [] : url)),
    addressesOf(consenter) {
      const { id } = consenter;
      const urls = [settings().api.endpoints[id], listedUrl(consenter), introducedUrls()[id]];
      return [...new Set(urls.filter((url) => url !== undefined))];
    },
    open: (address, expected) =>
      new RemoteChain(address, config().channel, (url, init) =>
        fetchAt(address, expected)(url, init),
      ),
  };
}
