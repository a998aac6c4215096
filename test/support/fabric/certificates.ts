/** Authorities that issue TLS certificates and identities. All keys are P-256. */
import { type KeyObject, X509Certificate } from 'node:crypto';
import { signerFromKey } from '../../../ledger/crypto/node.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import {
  extensions,
  generateKey,
  type Issued,
  issue,
  type KeyKind,
  revoke,
  toPem,
} from './certificate-writer.ts';

export type TestCertificate = {
  /** PEM */
  readonly certificate: string;
  readonly der: Uint8Array;
  readonly privateKeyPem: string;
  readonly privateKey: KeyObject;
  readonly signer: Signer;
};

export type CertificateRequest = {
  readonly name: string;
  /** Organisational units, such as `admin` or `client` with NodeOUs. */
  readonly units?: readonly string[];
  /** Host names and IPv4 addresses of a TLS server. */
  readonly hosts?: readonly string[];
  readonly notAfterMs?: number;
};

/** A certificate authority. Without a parent, it is a root. */
export class TestAuthority {
  readonly #own: Issued;

  constructor(name: string, parent?: TestAuthority) {
    this.#own = issue({ isCa: true, commonName: name, ...(parent && { issuer: parent.#own }) });
  }

  /** PEM */
  get certificate(): string {
    return this.#own.pem;
  }

  /** A TLS certificate in PEM, with a key that may be of a kind that cannot sign here. */
  issueWithKey(host: string, kind: KeyKind): string {
    const options = { commonName: host, extensions: serverExtensions([host]) };
    return issue({ ...options, issuer: this.#own, key: generateKey(kind) }).pem;
  }

  /** A revocation list for these certificates. All are in PEM. */
  revoke(...certificates: readonly string[]): string {
    const serials = certificates.map((pem) => BigInt(`0x${new X509Certificate(pem).serialNumber}`));
    return toPem(revoke({ issuer: this.#own, serials }), 'X509 CRL');
  }

  issue({ name, units = [], hosts = [], notAfterMs }: CertificateRequest): TestCertificate {
    const { pem, der, key } = issue({
      issuer: this.#own,
      key: generateKey(),
      commonName: name,
      units,
      extensions: hosts.length > 0 ? serverExtensions(hosts) : [],
      ...(notAfterMs !== undefined && { notAfter: utcTime(notAfterMs) }),
    });
    return {
      certificate: pem,
      der,
      privateKeyPem: key.export({ format: 'pem', type: 'pkcs8' }).toString(),
      privateKey: key,
      signer: signerFromKey(key),
    };
  }
}

function serverExtensions(hosts: readonly string[]): Uint8Array[] {
  const names = hosts.map((host) =>
    /^[\d.]+$/.test(host)
      ? ([7, Uint8Array.from(host.split('.').map(Number))] as const)
      : ([2, host] as const),
  );
  const [serverAuth, clientAuth] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'] as const;
  return [
    extensions.alternativeNames(...names),
    extensions.extendedKeyUsage(serverAuth, clientAuth),
  ];
}

/** `YYMMDDhhmmssZ`, for years up to 2049. */
function utcTime(ms: number): string {
  return `${new Date(ms).toISOString().replace(/\D/g, '').slice(2, 14)}Z`;
}
