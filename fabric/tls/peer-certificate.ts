/**
 * Verifies the certificate of the other side of a TLS connection, by Fabric's rules. They accept more
 * than OpenSSL's: each listed authority is trusted, also an intermediate one without its root, and
 * `TLSHandshakeTimeShift` lets a certificate pass that has expired since.
 */
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { nodeCertificates } from '../../ledger/crypto/node.ts';
import { parseDeferringKey, type X509Certificate } from '../../ledger/fabric/x509/certificate.ts';
import { findChains, keyPurposes, signedByError } from '../../ledger/fabric/x509/chain.ts';
import { describeCertificate } from '../../ledger/fabric/x509/description.ts';
import { readPem } from '../../ledger/fabric/x509/pem.ts';
import { equalBytes } from '../../ledger/protobuf.ts';

/** Certificates that are read of those that the other side presents. */
const presentedMax = 8;

export class TlsTrust {
  readonly #roots: readonly X509Certificate[];
  readonly #timeShiftMs: number;

  /** Each PEM may have several certificates. Malformed ones are skipped, as in Fabric. */
  constructor(pems: readonly (string | Buffer)[], timeShiftMs = 0) {
    this.#timeShiftMs = timeShiftMs;
    this.#roots = pems
      .flatMap((pem) => pem.toString().split(/(?=-----BEGIN )/))
      .flatMap((text) => readPem(Buffer.from(text))?.bytes ?? [])
      .map((der) => parseDeferringKey(nodeCertificates, der))
      .filter((certificate) => typeof certificate !== 'string');
  }

  /**
   * Undefined if the certificate is trusted for this role, else the reason. The socket needs the same
   * authorities as its option `ca`, and `rejectUnauthorized: false`. The host name of a server is not
   * checked.
   */
  findProblem(socket: TLSSocket, role: 'client' | 'server'): string | undefined {
    if (socket.authorized) return undefined;
    const [leaf, ...others] = presentedCertificates(socket);
    if (leaf === undefined) return 'peer did not return a certificate';
    if (typeof leaf === 'string') return leaf;
    const authorities = { roots: this.#roots, intermediates: this.#certified(others) };
    const verify = (timeMs: number) =>
      findChains(nodeCertificates, leaf, authorities, timeMs, keyPurposes[role]);
    const chains = verify(Date.now() - this.#timeShiftMs);
    if (typeof chains !== 'string') return undefined;
    // A certificate that was renewed within the shift is valid only now.
    if (this.#timeShiftMs > 0 && typeof verify(Date.now()) !== 'string') return undefined;
    const { subject, issuer, serialNumber, keyUsage } = describeCertificate(leaf);
    return `${chains} (subject ${subject}; issuer ${issuer}; serial number ${serialNumber}; extended key usage ${keyUsage}, where a ${role} needs ${role}Auth)`;
  }

  /**
   * The presented authorities that lead to a root. Going down from the roots, no signature is verified
   * with a key that the other side has chosen, which could be one that takes long.
   */
  #certified(presented: readonly (X509Certificate | string)[]): X509Certificate[] {
    const certified: X509Certificate[] = [];
    for (const certificate of presented.toReversed()) {
      if (typeof certificate === 'string') continue;
      const isSignedBy = (parent: X509Certificate): boolean =>
        equalBytes(parent.subject, certificate.issuer) &&
        signedByError(nodeCertificates, certificate, parent) === undefined;
      if (this.#roots.some(isSignedBy) || certified.some(isSignedBy)) certified.push(certificate);
    }
    return certified;
  }
}

/** The certificate of the other side, then its issuers. A malformed one is replaced by the reason. */
function presentedCertificates(socket: TLSSocket): (X509Certificate | string)[] {
  const chain: DetailedPeerCertificate[] = [];
  let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  // A root is its own issuer.
  while (next?.raw !== undefined && next !== chain.at(-1) && chain.length < presentedMax) {
    chain.push(next);
    next = next.issuerCertificate;
  }
  return chain.map(({ raw }) => parseDeferringKey(nodeCertificates, raw));
}
