/** Reads the token, the CAs and the client certificate of commands, from the environment or else from files. */
import { existsSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import type { Credentials } from '../../client/transport/credentials.ts';
import { FileError } from '../../orderer/files/stored-file.ts';
import {
  isToken,
  type KeyPair,
  readCertificates,
  readKeyPair,
  readToken,
} from '../../orderer/files/tls-files.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { findInstalledConfig, ownApiUrl } from '../machine/orderer-folder.ts';
import { caFile, networkHome, tokenFile } from '../network/home.ts';
import { channelInUrls } from './connection.ts';
import { readRenewable } from './renewed-files.ts';

/** The files that count if the environment has no credentials. `urls`: those for which settings name this token. */
export type CredentialFiles = {
  readonly token: string;
  readonly ca: string | undefined;
  readonly urls: readonly string[];
};

export const filesOfHome = (home: string): CredentialFiles => ({
  token: tokenFile(home),
  ca: caFile(home),
  urls: [],
});

export const filesOfOrderer = (config: OrdererConfig): CredentialFiles => ({
  token: config.api.tokenFile,
  ca: config.tls.caFile,
  urls: [ownApiUrl(config), ...Object.values(config.api.endpoints)],
});

/** Those of the network. On the machine of an orderer, those with which it reads other orderers. */
export function findCredentialFiles(): CredentialFiles {
  const home = networkHome();
  const own = filesOfHome(home);
  if (existsSync(own.token)) return own;
  // A URL with a channel may be that of the local Fabric network, which has another default folder.
  if (channelInUrls() !== undefined)
    return { ...own, token: tokenFile(networkHome('verbatim-fabric')) };
  if (process.env['VERBATIM_API']) return own;
  try {
    const installed = findInstalledConfig(home);
    return installed === undefined ? own : filesOfOrderer(installed);
  } catch {
    return own; // A command that needs the settings of the orderer reports their error.
  }
}

/** Returns a function that gives the current credentials. It gives the same object until a file is renewed. */
export function openCredentials(files = findCredentialFiles()): () => Credentials {
  const { VERBATIM_CA: namedCa, VERBATIM_CERTIFICATE: certificate } = process.env;
  const given = process.env['VERBATIM_TOKEN']?.trim();
  if (given && !isToken(given))
    throw new Failure('configuration', 'VERBATIM_TOKEN must be a token, without "Bearer".');
  const keyFile = process.env['VERBATIM_CERTIFICATE_KEY'];
  const getPair = certificate ? openKeyPair(certificate, keyFile || certificate) : undefined;
  // An orderer would use the token and ignore the certificate.
  const getToken = given === undefined && !certificate ? openToken(files.token) : undefined;
  const cas = namedCa || files.ca;
  const getCa =
    cas === undefined
      ? undefined
      : readRenewable({ files: [cas], read: () => readCertificates(cas), isOptional: !namedCa });
  let current: Credentials = {};
  return () => {
    const [token, ca, pair] = [getToken?.() ?? (given || undefined), getCa?.(), getPair?.()];
    if (token !== current.token || ca !== current.ca || pair?.certificate !== current.certificate)
      current = { token, ca, certificate: pair?.certificate, key: pair?.key };
    return current;
  };
}

/** The beginning of a token that `clients add` has made. A whole one has 43 characters after its prefix. */
const cutToken = /^(v|vb|vb[kt]|vb[kt]_.{0,42})$/;

function openToken(file: string): () => string | undefined {
  const read = (previous: string | undefined): string => {
    const token = readToken(file);
    if (previous === undefined || token === previous || !cutToken.test(token)) return token;
    throw new FileError(`${file} has only the beginning of a token`);
  };
  return readRenewable({ files: [file], read, isOptional: true });
}

function openKeyPair(certificateFile: string, keyFile: string): () => KeyPair | undefined {
  const read = (previous: KeyPair | undefined): KeyPair => {
    const pair = readKeyPair(certificateFile, keyFile);
    const [from, to, now] = [pair.parsed.validFromDate, pair.parsed.validToDate, new Date()];
    if (previous === undefined || (from <= now && now <= to)) return pair;
    throw new FileError(
      `${certificateFile} is valid only from ${from.toISOString()} to ${to.toISOString()}`,
    );
  };
  return readRenewable({ files: [...new Set([certificateFile, keyFile])], read });
}
