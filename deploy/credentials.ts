/** The token and the certificates with which commands use orderers. */
import { existsSync } from 'node:fs';
import { type Credentials, createFetch } from '../api/client/credentials.ts';
import { withToken } from '../api/client/request.ts';
import { isToken, readCertificates, readKeyPair, readToken } from '../orderer/runtime/tls-files.ts';
import { Failure } from './failure.ts';
import { caFile, networkHome, tokenFile } from './home.ts';

/** From the environment, or else from the folder of the network. */
export function readCredentials(): Credentials {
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
    token: usesOwnToken ? readIfValid(tokenFile(networkHome()), readToken) : token || undefined,
    ca: ca ? readCertificates(ca) : readIfValid(caFile(networkHome()), readCertificates),
    certificate: pair?.certificate,
    key: pair?.key,
  };
}

/** A damaged file must not prevent the commands that stop a network or replace the file. */
function readIfValid(file: string, read: (file: string) => string): string | undefined {
  try {
    return existsSync(file) ? read(file) : undefined;
  } catch (error) {
    console.error(`Not used: ${(error as Error).message}.`);
    return undefined;
  }
}

/** Gives the credentials to every `fetch` of this process. The command line requests only orderers. */
export function useCredentials(): void {
  const { token, ...tls } = readCredentials();
  const hasTls = tls.ca !== undefined || tls.certificate !== undefined;
  if (token === undefined && !hasTls) return;
  const send = withToken(token, hasTls ? createFetch(tls) : (fetch as never));
  globalThis.fetch = send as typeof fetch;
}
