/** Reads the certificates and the key of a TLS server, and those for connections to other orderers. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';
import type { OrdererSettings } from './orderer-settings.ts';
import type { TlsSettings } from './tls-settings.ts';

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** The files in PEM. */
export type TlsFiles = {
  readonly certificate: Buffer;
  readonly privateKey: Buffer;
  readonly clientAuthRequired: boolean;
  readonly clientRoots: readonly Buffer[];
  /** Certificates of clients may have expired this long ago. */
  readonly handshakeTimeShiftMs?: number;
};

/** For connections to other orderers, in PEM. */
export type ClientTls = {
  readonly certificate: string;
  readonly privateKey: string;
  /** Besides the TLS authorities in the channel configs. */
  readonly roots: readonly string[];
  /** Their certificates may have expired this long ago. */
  readonly handshakeTimeShiftMs?: number;
};

/** Undefined if the orderers of this network use no TLS. */
export function readClientTls({ general, cluster }: OrdererSettings): ClientTls | undefined {
  const isOwn = cluster.clientCertificate !== '';
  if (!isOwn && !general.tls.enabled) return undefined;
  const [section, certificate, privateKey] = isOwn
    ? ['General.Cluster.Client', cluster.clientCertificate, cluster.clientPrivateKey]
    : ['General.TLS.', general.tls.certificate, general.tls.privateKey];
  const read = (key: string, file: string): string => String(readPem(key, file));
  const { handshakeTimeShiftMs } = cluster;
  return {
    certificate: read(`${section}Certificate`, certificate),
    privateKey: read(`${section}PrivateKey`, privateKey),
    roots: readRoots('RootCAs', cluster.rootCas).map(String),
    ...(handshakeTimeShiftMs > 0 && { handshakeTimeShiftMs }),
  };
}

/**
 * Undefined if TLS is off. `section` names the settings in errors, such as `Admin.TLS`. Throws a
 * `SettingsError` if a file is missing or malformed, or the key belongs to another certificate.
 */
export function readTlsFiles(section: string, settings: TlsSettings): TlsFiles | undefined {
  if (!settings.enabled) return undefined;
  const { clientAuthRequired, clientRootCas, handshakeTimeShiftMs = 0 } = settings;
  const certificate = readPem(`${section}.Certificate`, settings.certificate);
  const privateKey = readPem(`${section}.PrivateKey`, settings.privateKey);
  const clientRoots = readRoots(`${section}.ClientRootCAs`, clientRootCas);
  const fault = findKeyPairFault(certificate, privateKey);
  if (fault !== undefined) {
    const files = `${settings.certificate} and ${settings.privateKey}`;
    throw new SettingsError(`${section}: ${files} are no certificate with its key: ${fault}`);
  }
  return { certificate, privateKey, clientAuthRequired, clientRoots, handshakeTimeShiftMs };
}

/** Why TLS cannot use this certificate with this key; undefined if it can. */
export function findKeyPairFault(cert: string | Buffer, key: string | Buffer): string | undefined {
  try {
    createSecureContext({ cert, key, ca: [] });
    // OpenSSL compares the two only if their keys are of the same kind.
    const isPair = new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
    return isPair ? undefined : 'the key is of another kind';
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * Warnings about intermediate certificates in `ClientRootCAs` without the root that they need. They
 * concern the REST interface only: Fabric's interfaces trust each listed authority, as Fabric does.
 */
export function findIncompleteChains(files: TlsFiles | undefined): string[] {
  const certificates = (files?.clientRoots ?? []).flatMap(parseCertificates);
  return certificates
    .filter((certificate) => !certificates.some((issuer) => certificate.checkIssued(issuer)))
    .map(({ subject }) => {
      const name = subject.replaceAll('\n', ', ');
      return `clients of the TLS authority ${name} are refused: its root is not in Verbatim.TLS.ClientRootCAs`;
    });
}

/** The files that have a certificate. Charts write empty ones, which Fabric accepts. */
function readRoots(key: string, files: readonly string[]): Buffer[] {
  return files
    .map((file) => readFile(key, file))
    .filter((pem) => parseCertificates(pem).length > 0);
}

/** Without malformed ones. */
function parseCertificates(pem: Buffer): X509Certificate[] {
  return (pem.toString('latin1').match(certificatePattern) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}

function readPem(key: string, file: string): Buffer {
  const pem = readFile(key, file);
  if (pem.includes('-----BEGIN ')) return pem;
  throw new SettingsError(`${key}: ${file} is not in PEM format`);
}

function readFile(key: string, file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new SettingsError(`${key} cannot be read: ${(error as Error).message}`);
  }
}
