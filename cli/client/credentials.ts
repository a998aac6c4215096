/** The tokens, keys and certificates of commands, and which orderer gets which. `docs/access.md` gives the rules. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeyIdentity } from '../../api/formats/key-certificate.ts';
import { AddressGuard } from '../../base/address-guard.ts';
import { attempt } from '../../base/attempt.ts';
import {
  type AnyCredentials,
  type Credentials,
  fetchWith,
} from '../../client/transport/credentials.ts';
import type { Fetch } from '../../client/transport/fetch.ts';
import {
  createRandomIdentity,
  firstAccepted,
  identityOfToken,
} from '../../client/transport/key-connection.ts';
import { isTlsFailure, plainFetch, setDefaultFetch } from '../../client/transport/request.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import {
  type Introduction,
  introductionFile,
  readIntroduction,
} from '../../orderer/files/introduction.ts';
import { readToken } from '../../orderer/files/tls-files.ts';
import { guardOf, readKeyIdentities } from '../../orderer/host/rest/key-identities.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { findInstalledConfig, ownApiUrl } from '../machine/orderer-folder.ts';
import {
  apiUrl,
  findNetwork,
  findOrdererFolders,
  networkFile,
  networkHome,
  ordererHome,
  tokenFile,
} from '../network/home.ts';
import { findPass } from './anchors.ts';
import { namedUrls, networkUrls } from './connection.ts';
import {
  type CredentialFiles,
  filesOfHome,
  filesOfOrderer,
  findCredentialFiles,
  openCredentials,
} from './credential-files.ts';

/** `clients add --replace` ends the old token a moment before the new one can be in its file. */
const renewalWaitMs = 3_000;
const renewalPollMs = 50;

/** The orderer that has joined with a card on this machine. The token of the command line is valid only at `url`. */
type OwnOrderer = { readonly url: string; readonly guard: AddressGuard; readKeys(): KeyIdentity[] };

type Own = {
  readonly files: CredentialFiles;
  readonly orderer: OwnOrderer | undefined;
  getCredentials(): Credentials;
};

let own: Own | undefined;
/** What the configs that this process has read say about other parties. */
const listed = { isConsortium: false, origins: new Set<string>() };
/** How requests go to each origin. `source`: the pass or the credentials that they use. */
const routes = new Map<string, { send: Fetch; source: object; wasAccepted: boolean }>();

const originOf = (url: string): string => attempt(() => new URL(url).origin) ?? url;
const guardAt = (url: string) =>
  new AddressGuard(withoutBrackets(attempt(() => new URL(url).hostname) ?? ''));

/** Gives the credentials to every request of this process to an orderer. */
export function useCredentials(): void {
  const installed = attempt(() => findInstalledConfig(networkHome()));
  setCredentials(findCredentialFiles(), installed && findOwnOrderer(installed));
}

/** The same, with the credentials of an orderer on this machine. */
export function useCredentialsOf(config: OrdererConfig): void {
  const [orderer, home] = [findOwnOrderer(config), dirname(config.home)];
  const hasOwnToken = orderer !== undefined && existsSync(tokenFile(home));
  setCredentials(hasOwnToken ? filesOfHome(home) : filesOfOrderer(config), orderer);
}

/** The same, for an orderer that has no settings yet. `url` is that of its card. */
export function useOrdererKey(keyFile: string, url: string, introduction?: Introduction): void {
  const readKeys = () => readKeyIdentities(keyFile, introduction?.proposal);
  setCredentials(findCredentialFiles(), { url, guard: guardAt(url), readKeys });
}

function findOwnOrderer(config: OrdererConfig): OwnOrderer | undefined {
  if (!existsSync(introductionFile(config.home))) return undefined;
  const readKeys = () =>
    readKeyIdentities(config.key, attempt(() => readIntroduction(config.home))?.proposal);
  return { url: ownApiUrl(config), guard: guardOf(config), readKeys };
}

/** Call it before a request to an address from this config. */
export function noteAddresses({ consenters, consortium }: NextConfig): void {
  const before = `${listed.isConsortium} ${listed.origins.size}`;
  listed.isConsortium ||= consortium !== undefined;
  for (const { addresses } of consenters)
    if (addresses) listed.origins.add(originOf(addresses.api));
  if (before !== `${listed.isConsortium} ${listed.origins.size}`) routes.clear();
}

/** The credentials to try at this URL, the most likely first. */
export function credentialsAt(url: string): AnyCredentials[] {
  const [origin, pass] = [originOf(url), findPass()];
  if (pass)
    return [
      [...pass.orderers].find(([listed]) => originOf(listed) === origin)?.[1] ?? pass.credentials,
    ];
  own ??= openOwn(findCredentialFiles(), undefined);
  const [credentials, orderer] = [own.getCredentials(), own.orderer];
  const tokenKey = identityOfToken(credentials.token);
  const usual = tokenKey
    ? { identity: tokenKey, certified: { ca: credentials.ca } }
    : { ...credentials, token: isNamed(origin, own) ? credentials.token : undefined };
  if (
    orderer ? origin === originOf(orderer.url) : !listed.isConsortium && !listed.origins.has(origin)
  )
    return [usual];
  // On a member's server, the default URLs come from the chain.
  const given =
    orderer && !process.env['VERBATIM_API'] ? [] : (attempt(networkUrls) ?? []).map(originOf);
  const isGiven = given.includes(origin);
  if (isGiven && (!orderer || (given.length === 1 && process.env['VERBATIM_TOKEN'])))
    return [usual];
  const guard = isGiven ? undefined : (orderer?.guard ?? guardAt(given[0] ?? ''));
  const ordererKeys = orderer?.readKeys() ?? readNetworkKeys();
  if (!orderer && !listed.isConsortium && ordererKeys.length === 0) return [usual];
  // This may be the orderer of another party, so it gets only what it cannot use elsewhere.
  const keys = [...ordererKeys, tokenKey ?? createRandomIdentity()];
  return keys.map((identity) => ({ identity, guard }));
}

/** Whoever gets a token as text can use it at the other orderers. So it goes to no URL that a command has found by itself. */
function isNamed(origin: string, { files, orderer }: Own): boolean {
  const network = attempt(() => findNetwork());
  const urls = [
    ...(attempt(networkUrls) ?? []),
    ...namedUrls,
    ...files.urls,
    ...(orderer ? [orderer.url] : []),
    ...(network?.orderers.map((id) => apiUrl(network, id)) ?? []),
  ];
  return urls.some((url) => originOf(url) === origin);
}

/** With these, a founder reads the orderers of other parties while its network becomes a consortium. */
const readNetworkKeys = (home = networkHome()): KeyIdentity[] =>
  findOrdererFolders(home).flatMap((id) =>
    readKeyIdentities(join(ordererHome(home, id), 'key.pem')),
  );

const openOwn = (files: CredentialFiles, orderer: OwnOrderer | undefined): Own => ({
  files,
  orderer,
  getCredentials: openCredentials(files),
});

function setCredentials(files: CredentialFiles, orderer: OwnOrderer | undefined): void {
  own = openOwn(files, orderer);
  routes.clear();
  setDefaultFetch(sendWithCredentials);
}

const currentSource = (): object => findPass() ?? own!.getCredentials();

/** Requests that are under way keep their connections when the credentials are renewed. */
const sendWithCredentials: Fetch = async (url, init) => {
  const [origin, source] = [originOf(url), currentSource()];
  let route = routes.get(origin);
  if (route?.source !== source) {
    route = { send: firstAccepted(credentialsAt(url).map(toFetch)), source, wasAccepted: false };
    routes.set(origin, route);
  }
  const response = await route.send(url, init);
  route.wasAccepted ||= response.ok && !url.endsWith('/readyz') && !url.endsWith('/livez');
  if (response.status !== 401) return response;
  const mayBeRenewed = route.wasAccepted && isFromFiles(source);
  if (!(await isRenewed(source, mayBeRenewed ? renewalWaitMs : 0, init.signal))) {
    route.wasAccepted = false;
    return response;
  }
  await response.body?.cancel().catch(() => {});
  return sendWithCredentials(url, init);
};

const isFromFiles = (source: Credentials): boolean =>
  findPass() !== undefined ||
  (process.env['VERBATIM_TOKEN'] === undefined &&
    (source.token ?? source.certificate) !== undefined);

async function isRenewed(source: object, waitMs: number, signal: AbortSignal | undefined) {
  for (let leftMs = waitMs; currentSource() === source; leftMs -= renewalPollMs) {
    if (leftMs <= 0 || signal?.aborted) return false;
    await sleep(renewalPollMs);
  }
  return true;
}

function toFetch(credentials: AnyCredentials): Fetch {
  const send = fetchWith(credentials);
  if (!('certified' in credentials)) return send;
  // An HTTP proxy or an earlier version takes no key. It is then asked without credentials, and never gets the token.
  return (url, init) =>
    send(url, init).catch((error) => {
      if (url.startsWith('http:') && isTlsFailure(error)) return plainFetch(url, init);
      throw error;
    });
}

/** True if commands send the network's own token to each orderer, which could then use it at the others. */
export function sendsOrdinaryToken(isFabric: boolean): boolean {
  const token = own?.getCredentials().token;
  if (token === undefined || identityOfToken(token) !== undefined) return false;
  const home = isFabric ? networkHome('verbatim-fabric') : networkHome();
  const hasNetwork = isFabric || existsSync(networkFile(home));
  return hasNetwork && token === attempt(() => readToken(tokenFile(home)));
}
