/** The token and the certificates with which commands use orderers. */
import { existsSync } from 'node:fs';
import { type Credentials, createFetch } from '../../client/credentials.ts';
import { globalFetch, setDefaultFetch, withToken } from '../../client/request.ts';
import {
  isToken,
  readCertificates,
  readKeyPair,
  readToken,
} from '../../orderer/files/tls-files.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { findInstalledConfig } from '../machine/orderer-folder.ts';
import { caFile, networkHome, tokenFile } from '../network/home.ts';
import { Failure } from '../terminal/failure.ts';
import { channelInUrls } from './connection.ts';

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

/** Gives the credentials to every request of this process to an orderer. */
export const useCredentials = (): void => setCredentials(readCredentials());

/** The same, with the credentials of an orderer on this machine. */
export const useCredentialsOf = (config: OrdererConfig): void =>
  setCredentials(readCredentials(filesOf(config)));

function setCredentials({ token, ...tls }: Credentials): void {
  const hasTls = tls.ca !== undefined || tls.certificate !== undefined;
  if (token === undefined && !hasTls) return;
  setDefaultFetch(withToken(token, hasTls ? createFetch(tls) : globalFetch));
}
