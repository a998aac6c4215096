/** Reads the certificates and the key of a TLS server, and those for connections to other orderers. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { succeeds } from '../../base/attempt.ts';
import { readKeyPair } from '../../orderer/files/tls-files.ts';
import { inSetting, SettingsError } from '../../orderer/settings/settings-reader.ts';
import type { OrdererSettings } from './orderer-settings.ts';
import type { TlsSettings } from './tls-settings.ts';

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** The files in PEM. */
export type TlsFiles = {
  readonly certificate: string;
  readonly privateKey: string;
  readonly clientAuthRequired: boolean;
  readonly clientRoots: readonly string[];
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
  const { handshakeTimeShiftMs } = cluster;
  return {
    certificate: readPem(`${section}Certificate`, certificate),
    privateKey: readPem(`${section}PrivateKey`, privateKey),
    roots: readRoots('RootCAs', cluster.rootCas),
    ...(handshakeTimeShiftMs > 0 && { handshakeTimeShiftMs }),
  };
}

/**
 * Undefined if TLS is off. `section` names the settings in errors, such as `Admin.TLS`. Throws a
 * `SettingsError` if a file is missing or malformed, or the key belongs to another certificate.
 */
export function readTlsFiles(section: string, settings: TlsSettings): TlsFiles | undefined {
  if (!settings.enabled) return undefined;
  const { clientAuthRequired, clientRootCas, handshakeTimeShiftMs } = settings;
  const clientRoots = readRoots(`${section}.ClientRootCAs`, clientRootCas);
  const { certificate, key: privateKey } = inSetting(section, () =>
    readKeyPair(settings.certificate, settings.privateKey),
  );
  return { certificate, privateKey, clientAuthRequired, clientRoots, handshakeTimeShiftMs };
}

/** The files that have a certificate. Charts write empty ones, which Fabric accepts. */
function readRoots(key: string, files: readonly string[]): string[] {
  return files
    .map((file) => readFile(key, file))
    .filter((pem) => pem.match(certificatePattern)?.some(isCertificate));
}

function isCertificate(pem: string): boolean {
  return succeeds(() => new X509Certificate(pem));
}

function readPem(key: string, file: string): string {
  const pem = readFile(key, file);
  if (pem.includes('-----BEGIN ')) return pem;
  throw new SettingsError(`${key}: ${file} is not in PEM format`);
}

function readFile(key: string, file: string): string {
  return inSetting(`${key} cannot be read`, () => readFileSync(file, 'utf8'));
}
