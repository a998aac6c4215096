/** The tokens, keys and certificates of commands, and which orderer gets which. `docs/access.md` gives the rules. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { KeyIdentity } from '../../api/formats/key-certificate.ts';
import { AddressGuard } from '../../base/address-guard.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import type { Credentials } from '../../client/transport/credentials.ts';
import { type AnyCredentials, fetchWith } from '../../client/transport/credentials.ts';
import { type Fetch, withToken } from '../../client/transport/fetch.ts';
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
import {
  isToken,
  readCertificates,
  readKeyPair,
  readToken,
} from '../../orderer/files/tls-files.ts';
import { guardOf, readKeyIdentities } from '../../orderer/host/rest/key-identities.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { findInstalledConfig, ownApiUrl } from '../machine/orderer-folder.ts';
import {
  caFile,
  findOrdererFolders,
  networkFile,
  networkHome,
  ordererHome,
  tokenFile,
} from '../network/home.ts';
import { findPass } from './anchors.ts';
import { channelInUrls, networkUrls } from './connection.ts';

/** The files that count if the environment has no credentials. */
type CredentialFiles = { readonly token: string; readonly ca: string | undefined };

const filesOf = ({ api, tls }: OrdererConfig): CredentialFiles => ({
  token: api.tokenFile,
  ca: tls.caFile,
});

/** Those of the network. On the machine of an orderer, those with which it reads other orderers. */
function findFiles(): CredentialFiles {
  const home = networkHome();
  const own = { token: tokenFile(home), ca: caFile(home) };
  if (existsSync(own.token)) return own;
  // A URL with a channel may be that of the local Fabric network, which has another default folder.
  if (channelInUrls() !== undefined)
    return { ...own, token: tokenFile(networkHome('verbatim-fabric')) };
  if (process.env['VERBATIM_API']) return own;
  try {
    const installed = findInstalledConfig(home);
    return installed === undefined ? own : filesOf(installed);
  } catch {
    return own; // A command that needs the settings of the orderer reports their error.
  }
}

/** From the environment, or else from the files. */
export function readCredentials(files = findFiles()): Credentials {
  const { VERBATIM_CA: ca, VERBATIM_CERTIFICATE: certificate } = process.env;
  const token = process.env['VERBATIM_TOKEN']?.trim();
  if (token && !isToken(token)) {
    throw new Failure('configuration', 'VERBATIM_TOKEN must be a token, without "Bearer".');
  }
  const keyFile = process.env['VERBATIM_CERTIFICATE_KEY'];
  const pair = certificate ? readKeyPair(certificate, keyFile || certificate) : undefined;
  // An orderer would use the token and ignore the certificate.
  const usesOwnToken = token === undefined && pair === undefined;
  return {
    token: usesOwnToken ? readIfValid(files.token, readToken) : token || undefined,
    ca: ca ? readCertificates(ca) : readIfValid(files.ca, readCertificates),
    certificate: pair?.certificate,
    key: pair?.key,
  };
}

/** A damaged file must not prevent the commands that stop a network or replace the file. */
function readIfValid(file: string | undefined, read: (file: string) => string): string | undefined {
  try {
    return file !== undefined && existsSync(file) ? read(file) : undefined;
  } catch (error) {
    console.error(`Not used: ${(error as Error).message}.`);
    return undefined;
  }
}

/** The orderer that has joined with a card on this machine. The token of the command line is valid only at `url`. */
type OwnOrderer = { readonly url: string; readonly guard: AddressGuard; readKeys(): KeyIdentity[] };

let own:
  | { readonly credentials: Credentials; readonly orderer: OwnOrderer | undefined }
  | undefined;
/** What the configs that this process has read say about other parties. */
const listed = { isConsortium: false, origins: new Set<string>() };
/** By origin. */
const fetches = new Map<string, Fetch>();

const originOf = (url: string): string => attempt(() => new URL(url).origin) ?? url;
const guardAt = (url: string) =>
  new AddressGuard(withoutBrackets(attempt(() => new URL(url).hostname) ?? ''));

/** Gives the credentials to every request of this process to an orderer. */
export function useCredentials(): void {
  const installed = attempt(() => findInstalledConfig(networkHome()));
  setCredentials(readCredentials(), installed && findOwnOrderer(installed));
}

/** The same, with the credentials of an orderer on this machine. */
export function useCredentialsOf(config: OrdererConfig): void {
  const [orderer, home] = [findOwnOrderer(config), dirname(config.home)];
  const hasOwnToken = orderer !== undefined && existsSync(tokenFile(home));
  const files = hasOwnToken ? { token: tokenFile(home), ca: caFile(home) } : filesOf(config);
  setCredentials(readCredentials(files), orderer);
}

/** The same, for an orderer that has no settings yet. `url` is that of its card. */
export function useOrdererKey(keyFile: string, url: string, introduction?: Introduction): void {
  const readKeys = () => readKeyIdentities(keyFile, introduction?.proposal);
  setCredentials(readCredentials(), { url, guard: guardAt(url), readKeys });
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
  if (before !== `${listed.isConsortium} ${listed.origins.size}`) fetches.clear();
}

/** The credentials to try at this URL, the most likely first. */
export function credentialsAt(url: string): AnyCredentials[] {
  const [origin, pass] = [originOf(url), findPass()];
  if (pass)
    return [
      [...pass.orderers].find(([listed]) => originOf(listed) === origin)?.[1] ?? pass.credentials,
    ];
  const { credentials, orderer } = own ?? { credentials: readCredentials() };
  const tokenKey = identityOfToken(credentials.token);
  const usual = tokenKey ? { identity: tokenKey, certified: { ca: credentials.ca } } : credentials;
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

/** With these, a founder reads the orderers of other parties while its network becomes a consortium. */
const readNetworkKeys = (home = networkHome()): KeyIdentity[] =>
  findOrdererFolders(home).flatMap((id) =>
    readKeyIdentities(join(ordererHome(home, id), 'key.pem')),
  );

function setCredentials(credentials: Credentials, orderer: OwnOrderer | undefined): void {
  own = { credentials, orderer };
  fetches.clear();
  setDefaultFetch((url, init) => {
    const send = fetches.get(originOf(url)) ?? firstAccepted(credentialsAt(url).map(toFetch));
    fetches.set(originOf(url), send);
    return send(url, init);
  });
}

function toFetch(credentials: AnyCredentials): Fetch {
  // Without TLS, `fetchWith` would call the default `fetch`, which this one becomes.
  if (!('identity' in credentials) && (credentials.ca ?? credentials.certificate) === undefined)
    return withToken(credentials.token, plainFetch);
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
  const token = own?.credentials.token;
  if (token === undefined || identityOfToken(token) !== undefined) return false;
  const home = isFabric ? networkHome('verbatim-fabric') : networkHome();
  const hasNetwork = isFabric || existsSync(networkFile(home));
  return hasNetwork && token === attempt(() => readToken(tokenFile(home)));
}
