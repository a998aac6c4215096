/**
 * The certificate authorities of an organisation: which chains lead to its roots, and which
 * certificates it has revoked. Errors have Fabric's words.
 */

import { toHex } from '../../../base/text.ts';
import type { CertificateCrypto, HashAlgorithm } from '../../crypto-interface.ts';
import { equalBytes } from '../../protobuf.ts';
import { isHostName } from '../x509/alternative-names.ts';
import { parseCertificate, type X509Certificate } from '../x509/certificate.ts';
import { type Authorities, type Chain, findChains, signedByError } from '../x509/chain.ts';
import { commonName, formatName, valuesOf } from '../x509/distinguished-name.ts';
import { withLowS } from '../x509/low-s.ts';
import { readPem } from '../x509/pem.ts';
import type { RevocationList } from '../x509/revocation-list.ts';
import { signatureError } from '../x509/signature.ts';

/** A certificate in the form in which Fabric compares it. */
export type SanitizedCertificate = {
  readonly certificate: X509Certificate;
  /** Known if its issuer had to be found. */
  readonly chain?: Chain;
};

export class CertificateAuthorities {
  readonly #crypto: CertificateCrypto;
  readonly #hash: HashAlgorithm;
  readonly #revocationLists: readonly RevocationList[];
  readonly #authorities: Authorities;
  /** Authorities that have issued certificates of other authorities, and may issue no others. */
  readonly #internalNodes: readonly X509Certificate[];

  /** Throws if a certificate is invalid. `hash` is for identifiers of chains. */
  constructor(
    crypto: CertificateCrypto,
    hash: HashAlgorithm,
    roots: readonly Uint8Array[],
    intermediates: readonly Uint8Array[],
    revocationLists: readonly RevocationList[],
  ) {
    this.#crypto = crypto;
    this.#hash = hash;
    this.#revocationLists = revocationLists;
    if (roots.length === 0) throw new Error('expected at least one CA certificate');
    this.#authorities = parseAuthorities(crypto, roots, intermediates);
    const sanitize = (certificate: X509Certificate) =>
      orThrow(this.sanitize(certificate)).certificate;
    this.#authorities = {
      roots: distinct(this.#authorities.roots.map(sanitize)),
      intermediates: distinct(this.#authorities.intermediates.map(sanitize)),
    };
    this.#check(this.#authorities);
    this.#internalNodes = this.#authorities.intermediates.flatMap((certificate) =>
      orThrow(this.#uniqueChain(certificate)).slice(1),
    );
  }

  /**
   * The certificate with a low s in its signature, which needs its issuer. Returns the reason if
   * there is none.
   */
  sanitize(certificate: X509Certificate): SanitizedCertificate | string {
    if (certificate.signatureAlgorithm.kind !== 'ecdsa') return { certificate };
    const isRoot =
      certificate.extensions.basicConstraints?.isCa === true &&
      signedByError(this.#crypto, certificate, certificate) === undefined;
    if (isRoot) {
      const root = withLowS(this.#crypto, certificate, certificate);
      if (typeof root === 'string') return root;
      const chain = this.#uniqueChain(root, { roots: [root], intermediates: [] });
      return typeof chain === 'string' ? chain : { certificate: root };
    }
    const chain = this.#uniqueChain(certificate);
    if (typeof chain === 'string') return chain;
    const [, issuer, ...others] = chain;
    if (issuer === undefined)
      return `failed to traverse certificate verification chain for leaf or intermediate certificate, with subject ${formatName(certificate.subjectName)}`;
    const sanitized = withLowS(this.#crypto, certificate, issuer);
    if (typeof sanitized === 'string') return sanitized;
    return { certificate: sanitized, chain: [sanitized, issuer, ...others] };
  }

  /** The chain of a certificate that is not an authority. Returns the reason if there is none. */
  chainOf({ certificate, chain: known }: SanitizedCertificate): Chain | string {
    if (certificate.extensions.basicConstraints?.isCa)
      return 'An X509 certificate with Basic Constraint: Certificate Authority equals true cannot be used as an identity';
    return this.#validationChain(known ?? this.#uniqueChain(certificate), 1);
  }

  /** Returns the reason if the issuer has revoked the first certificate of the chain. */
  revocationError([certificate, issuer]: Chain): string | undefined {
    const issuerId = issuer?.extensions.subjectKeyId;
    if (issuer === undefined || issuerId === undefined)
      return 'could not obtain Subject Key Identifier for signer cert: subjectKeyIdentifier not found in certificate';
    for (const list of this.#revocationLists) {
      if (list.authorityKeyId === undefined)
        return 'could not obtain Authority Key Identifier for crl: authorityKeyIdentifier not found in certificate';
      const isRevoked =
        equalBytes(list.authorityKeyId, issuerId) &&
        list.serials.has(certificate.serial) &&
        signatureError(this.#crypto, issuer.key, list) === undefined;
      if (isRevoked) return 'The certificate has been revoked';
    }
    return undefined;
  }

  /** Identifies the authorities that certify an organizational unit. */
  certifiersId(issuers: readonly X509Certificate[]): Uint8Array {
    return this.#crypto.hash(this.#hash, ...issuers.map(({ der }) => der));
  }

  /** As `certifiersId`, for certificates that this authority issues. Throws if it is unknown. */
  certifiersIdOf(pem: Uint8Array): Uint8Array {
    const parsed = parsePem(this.#crypto, pem);
    if (typeof parsed === 'string') throw new Error(`Failed getting certificate: [${parsed}]`);
    const sanitized = this.sanitize(parsed);
    if (typeof sanitized === 'string') throw new Error(`sanitizeCert failed ${sanitized}`);
    const { certificate } = sanitized;
    const isIn = (known: readonly X509Certificate[]) =>
      known.some(({ der }) => equalBytes(der, certificate.der));
    if (isIn(this.#authorities.roots)) return this.certifiersId([certificate]);
    if (!isIn(this.#authorities.intermediates))
      throw new Error('Failed adding OU. Certificate not in root or intermediate certs.');
    const chain = this.#validationChain(this.#uniqueChain(certificate), 0);
    if (typeof chain === 'string') throw new Error(`Failed computing validation chain. [${chain}]`);
    return this.certifiersId(chain);
  }

  /** Throws if a TLS authority is invalid. They have chains of their own. */
  checkTlsAuthorities(roots: readonly Uint8Array[], intermediates: readonly Uint8Array[]): void {
    this.#check(parseAuthorities(this.#crypto, roots, intermediates));
  }

  /** Throws unless each of these certificates may be an authority, and has a valid chain among them. */
  #check(authorities: Authorities): void {
    for (const certificate of [...authorities.roots, ...authorities.intermediates]) {
      const { extensions, serial } = certificate;
      const serialHex = serial.replace(/^0+(?=.)/, '');
      if (!extensions.basicConstraints?.isCa)
        throw new Error(`CA Certificate did not have the CA attribute, (SN: ${serialHex})`);
      if (extensions.subjectKeyId === undefined)
        throw new Error(
          `CA Certificate problem with Subject Key Identifier extension, (SN: ${serialHex}): subjectKeyIdentifier not found in certificate`,
        );
      const reason = this.#caError(certificate, authorities);
      if (reason !== undefined)
        throw new Error(`CA Certificate is not valid, (SN: ${BigInt(`0x${serial}`)}): ${reason}`);
    }
  }

  #caError(certificate: X509Certificate, authorities: Authorities): string | undefined {
    const chain = this.#uniqueChain(certificate, authorities);
    if (typeof chain === 'string') return `could not obtain certification chain: ${chain}`;
    return chain.length === 1 ? undefined : this.revocationError(chain);
  }

  /** Requires an issuer, at this position or later, that has issued no authorities. */
  #validationChain(chain: Chain | string, issuerAt: number): Chain | string {
    if (typeof chain === 'string') return `failed getting validation chain: ${chain}`;
    if (chain.length < 2) return `expected a chain of length at least 2, got ${chain.length}`;
    const issuer = chain[issuerAt] as X509Certificate;
    return this.#internalNodes.some(({ der }) => equalBytes(der, issuer.der))
      ? 'invalid validation chain. Parent certificate should be a leaf of the certification tree'
      : chain;
  }

  /**
   * The only chain of a certificate. It need not be valid now, but when the certificate became
   * valid: so all orderers and peers agree, whatever their clocks show.
   */
  #uniqueChain(certificate: X509Certificate, authorities = this.#authorities): Chain | string {
    const timeMs = certificate.notBeforeMs + 1000;
    const chains = findChains(this.#crypto, certificate, authorities, timeMs);
    if (typeof chains === 'string') return `the supplied identity is not valid: ${chains}`;
    const [chain] = chains;
    if (chain === undefined || chains.length > 1)
      return `this MSP only supports a single validation chain, got ${chains.length}`;
    return isNameUnconstrained(chain)
      ? chain
      : "the supplied identity is not valid: x509: issuer has name constraints but leaf doesn't have a SAN extension";
  }
}

/** False if the certificate escapes name constraints by naming a host only as its common name. */
function isNameUnconstrained([certificate, ...issuers]: Chain): boolean {
  return (
    certificate.extensions.alternativeNames !== undefined ||
    !isHostName(valuesOf(certificate.subjectName, commonName).at(-1) ?? '') ||
    issuers.every(({ extensions }) => extensions.nameConstraints === undefined)
  );
}

/** Longer texts are rejected. A certificate may have text around it. */
const pemBytesMax = 262_144;

/** Parses the first certificate of a PEM. Returns the reason if it is malformed. */
export function parsePem(
  crypto: CertificateCrypto,
  pem: Uint8Array,
  parse = parseCertificate,
): X509Certificate | string {
  if (pem.length > pemBytesMax)
    return `getCertFromPem error: PEM has ${pem.length} bytes, more than ${pemBytesMax}`;
  const block = readPem(pem);
  if (block === undefined) return 'getCertFromPem error: could not decode pem bytes';
  const certificate = parse(crypto, block.bytes);
  return typeof certificate === 'string'
    ? `getCertFromPem error: failed to parse x509 cert: ${certificate}`
    : certificate;
}

/** Parses the authorities, each once: repeated ones would give several chains. */
function parseAuthorities(
  crypto: CertificateCrypto,
  roots: readonly Uint8Array[],
  intermediates: readonly Uint8Array[],
): Authorities {
  const parse = (pem: Uint8Array) => orThrow(parsePem(crypto, pem));
  return { roots: distinct(roots.map(parse)), intermediates: distinct(intermediates.map(parse)) };
}

function distinct(certificates: readonly X509Certificate[]): readonly X509Certificate[] {
  return [...new Map(certificates.map((each) => [toHex(each.der), each])).values()];
}

/** Throws the reason, if there is one instead of a value. */
export function orThrow<Value>(value: Value | string): Value {
  if (typeof value === 'string') throw new Error(value);
  return value;
}
