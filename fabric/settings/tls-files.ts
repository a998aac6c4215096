/** Reads the certificates and the key of a TLS server. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import type { OrdererSettings, TlsSettings } from './orderer-settings.ts';
import { SettingsError } from './yaml-file.ts';

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** The files in PEM. */
export type TlsFiles = {
  readonly certificate: Buffer;
  readonly privateKey: Buffer;
  readonly clientAuthRequired: boolean;
  readonly clientRoots: readonly Buffer[];
  /** Certificates of clients must have been valid this long ago, instead of now. */
  readonly handshakeTimeShiftMs?: number;
};

/** The files of all servers. Undefined for those without TLS. */
export type ServerTls = Readonly<
  Record<'general' | 'admin' | 'operations' | 'rest', TlsFiles | undefined>
>;

export function readServerTls({ general, admin, operations, rest }: OrdererSettings): ServerTls {
  return {
    general: readTlsFiles('General.TLS', general.tls),
    admin: readTlsFiles('Admin.TLS', admin.tls),
    operations: readTlsFiles('Operations.TLS', operations.tls),
    rest: rest && readTlsFiles('Verbatim.TLS', rest.tls),
  };
}

/** For connections to other orderers, in PEM. */
export type ClientTls = {
  readonly certificate: string;
  readonly privateKey: string;
  /** Besides the TLS authorities in the channel configs. */
  readonly roots: readonly string[];
};

/** Undefined if the orderers of this network use no TLS. */
export function readClientTls({ general, cluster }: OrdererSettings): ClientTls | undefined {
  const isOwn = cluster.clientCertificate !== '';
  if (!isOwn && !general.tls.enabled) return undefined;
  const [section, certificate, privateKey] = isOwn
    ? ['General.Cluster.Client', cluster.clientCertificate, cluster.clientPrivateKey]
    : ['General.TLS.', general.tls.certificate, general.tls.privateKey];
  const read = (key: string, file: string): string => String(readPem(key, file));
  return {
    certificate: read(`${section}Certificate`, certificate),
    privateKey: read(`${section}PrivateKey`, privateKey),
    roots: cluster.rootCas.map((file) => read('RootCAs', file)),
  };
}

/**
 * Undefined if TLS is off. `section` names the settings in errors, such as `Admin.TLS`. Throws a
 * `SettingsError` if a file is missing or malformed, or the key belongs to another certificate.
 */
export function readTlsFiles(section: string, settings: TlsSettings): TlsFiles | undefined {
  if (!settings.enabled) return undefined;
  const { clientAuthRequired, clientRootCas } = settings;
  const certificate = readPem(`${section}.Certificate`, settings.certificate);
  const privateKey = readPem(`${section}.PrivateKey`, settings.privateKey);
  const clientRoots = clientRootCas.map((file) => readPem(`${section}.ClientRootCAs`, file));
  try {
    createSecureContext({ cert: certificate, key: privateKey, ca: clientRoots });
  } catch (error) {
    const files = `${settings.certificate} and ${settings.privateKey}`;
    throw new SettingsError(
      `${section}: ${files} are no certificate with its key: ${(error as Error).message}`,
    );
  }
  return { certificate, privateKey, clientAuthRequired, clientRoots };
}

/**
 * Warnings about intermediate certificates in `ClientRootCAs` without the root that they need: Node's
 * TLS servers verify whole chains, those of Fabric do not.
 */
export function findIncompleteChains(tls: ServerTls): string[] {
  return Object.values(tls).flatMap((files) => {
    const certificates = (files?.clientRoots ?? []).flatMap((pem) => {
      const blocks = pem.toString('latin1').match(certificatePattern) ?? [];
      return blocks.map((block) => new X509Certificate(block));
    });
    return certificates
      .filter((certificate) => !certificates.some((issuer) => certificate.checkIssued(issuer)))
      .map(({ subject }) => {
        const name = subject.replaceAll('\n', ', ');
        return `clients of the TLS authority ${name} are refused: its root is not in ClientRootCAs`;
      });
  });
}

function readPem(key: string, file: string): Buffer {
  try {
    const pem = readFileSync(file);
    if (pem.includes('-----BEGIN ')) return pem;
  } catch (error) {
    throw new SettingsError(`${key} cannot be read: ${(error as Error).message}`);
  }
  throw new SettingsError(`${key}: ${file} is not in PEM format`);
}
