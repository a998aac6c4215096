/**
 * Finds out whether the other side of a TLS connection would reject a certificate chain. It does not
 * wait, so that a renewed certificate can be checked just before its first use. The rules here name a
 * fault with its remedy, and include those of stricter clients than Node. A handshake finds the others.
 */

import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { nodeCertificates } from '../../ledger/crypto/node.ts';
import { DerReader } from '../../ledger/der.ts';
import { parseDeferringKey } from '../../ledger/fabric/x509/certificate.ts';
import { keyPurposes } from '../../ledger/fabric/x509/chain.ts';
import { type Extensions, noExtensions } from '../../ledger/fabric/x509/extensions.ts';
import { findForbiddenName } from '../../ledger/fabric/x509/name-constraints.ts';
import { tryHandshake } from './trial-handshake.ts';

export type CertificateUse = {
  readonly purposes: readonly (keyof typeof keyPurposes)[];
  /** The names and IP addresses under which clients connect. */
  readonly hosts?: readonly string[];
  /** The CAs that the other side trusts, in PEM format, if they are known. */
  readonly ca?: string | undefined;
  /**
   * The chain that this one is to replace. A fault that both have does not count: either the other
   * side accepts it, or the previous chain is no better.
   */
  readonly previous?: string | undefined;
  /** The private keys of a server, for this chain and the previous one. With them, a handshake is tried. */
  readonly key?: string;
  readonly previousKey?: string | undefined;
};

/** The first certificate is that of the server or client. */
type Chain = readonly [X509Certificate, ...X509Certificate[]];

/** Descriptions by the kind of the fault. */
type Faults = ReadonlyMap<string, string>;
type Fault = readonly [kind: string, description: string];

/** The bits digitalSignature, keyEncipherment and keyAgreement. TLS needs one of them. */
const tlsKeyUsages = 0b10101;

/** Why the chain, in PEM format, would be rejected; undefined if no reason is known. */
export function findCertificateFault(chainPem: string, use: CertificateUse): string | undefined {
  const chain = parseChain(chainPem);
  const trusted = use.ca === undefined ? undefined : parseChain(use.ca);
  if (use.previous === undefined)
    return [...findFaults(chain, use, trusted).values()][0] ?? findHandshakeFault(chainPem, use);
  const previous = parseChain(use.previous);
  // The previous chain shows whether the other side relies on the public CAs.
  const authorities = trusted ?? publicAuthorities();
  const known = findFaults(previous, use, authorities);
  const added = [...findFaults(chain, use, authorities)].find(([kind]) => !known.has(kind));
  return (
    added?.[1] ??
    findLostIntermediate(chain, previous, authorities) ??
    findLostNames(chain, previous, use) ??
    findHandshakeFault(chainPem, use)
  );
}

function findHandshakeFault(chainPem: string, use: CertificateUse): string | undefined {
  const { key, previous, previousKey, ca } = use;
  const failure = key === undefined ? undefined : tryHandshake(chainPem, key, ca);
  if (failure === undefined) return undefined;
  const isKnown = previous && previousKey && tryHandshake(previous, previousKey, ca) === failure;
  return isKnown ? undefined : `a TLS handshake with it fails: ${failure}`;
}

/** The time at which the first certificate of a chain in PEM format expires. */
export function earliestExpiryMs(chainPem: string): number {
  return Math.min(...parseChain(chainPem).map(({ validTo }) => Date.parse(validTo)));
}

function parseChain(pem: string): Chain {
  const [first = pem, ...others] =
    pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return [new X509Certificate(first), ...others.map((block) => new X509Certificate(block))];
}

let parsedPublicAuthorities: Chain | undefined;

function publicAuthorities(): Chain {
  parsedPublicAuthorities ??= parseChain(rootCertificates.join('\n'));
  return parsedPublicAuthorities;
}

function findFaults(chain: Chain, use: CertificateUse, trusted: Chain | undefined): Faults {
  const path = findPath(chain, trusted ?? []);
  const top = path.at(-1)!;
  const faults: Fault[] = [
    ...path.flatMap(timeFaults),
    ...usageFaults(path, use),
    ...(use.hosts ?? []).flatMap((host) => hostFaults(chain[0], host)),
    ...constraintFaults(path),
    ...path.flatMap(extensionFaults),
    ...(use.purposes.length > 0 ? algorithmFaults(path) : []),
  ];
  if (trusted !== undefined && !isTrusted(top, trusted)) {
    const remedy =
      'append the certificates of its intermediate CAs, or add its CA to the trusted ones';
    faults.push([
      'untrusted',
      `${nameOf(top)} is issued by ${quote(top.issuer)}, which is not a trusted CA: ${remedy}`,
    ]);
  } else if (path.length === 1 && chain.length > 1 && !isSelfSigned(top) && trusted === undefined) {
    faults.push(['issuer', wrongIssuer(top)]);
  }
  return new Map(faults);
}

/** The first certificate and its issuers, up to a trusted CA or as far as they are known. */
function findPath(chain: Chain, trusted: readonly X509Certificate[]): Chain {
  const path: [X509Certificate, ...X509Certificate[]] = [chain[0]];
  const findIssuer = (candidates: readonly X509Certificate[], certificate: X509Certificate) =>
    candidates
      .filter((other) => !path.includes(other) && isIssuer(other, certificate))
      // A renewed CA may be listed beside its expired predecessor.
      .sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))[0];
  for (let top = chain[0]; !isTrusted(top, trusted) && !isSelfSigned(top);) {
    const issuer = findIssuer(trusted, top) ?? findIssuer(chain, top);
    if (issuer === undefined) break;
    path.push(issuer);
    top = issuer;
  }
  return path;
}

const isTrusted = ({ raw }: X509Certificate, trusted: readonly X509Certificate[]): boolean =>
  trusted.some((authority) => authority.raw.equals(raw));

const isIssuer = (issuer: X509Certificate, certificate: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

const isSelfSigned = (certificate: X509Certificate): boolean =>
  certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);

function timeFaults(certificate: X509Certificate): Fault[] {
  const nowMs = Date.now();
  const [from, to] = [new Date(certificate.validFrom), new Date(certificate.validTo)];
  if (nowMs > to.getTime())
    return [['expired', `${nameOf(certificate)} expired at ${to.toISOString()}`]];
  if (nowMs >= from.getTime()) return [];
  return [['early', `${nameOf(certificate)} is not valid before ${from.toISOString()}`]];
}

function usageFaults(path: Chain, { purposes }: CertificateUse): Fault[] {
  const faults = purposes.flatMap((purpose): Fault[] => {
    // Node's `keyUsage` is the extended key usage.
    const barred = path.find(
      ({ keyUsage }) => keyUsage && !keyUsage.includes(keyPurposes[purpose]),
    );
    if (barred === undefined) return [];
    return [
      [
        purpose,
        `${nameOf(barred)} is not for TLS ${purpose}s: its extended key usage lacks ${purpose}Auth`,
      ],
    ];
  });
  const { keyUsage } = extensionsOf(path[0]);
  if (keyUsage === 0 || (keyUsage & tlsKeyUsages) !== 0) return faults;
  return [...faults, ['key usage', `the key usage of ${nameOf(path[0])} lacks digitalSignature`]];
}

function extensionFaults(certificate: X509Certificate): Fault[] {
  if (!extensionsOf(certificate).hasUnhandled) return [];
  return [
    ['extension', `${nameOf(certificate)} has a critical extension that clients do not know`],
  ];
}

function algorithmFaults(path: Chain): Fault[] {
  return path.flatMap((certificate, position): Fault[] => {
    const [name, key] = [nameOf(certificate), findWeakKey(certificate)];
    const remedy = 'use P-256, P-384, or RSA with at least 2048 bits';
    if (key !== undefined)
      return [[`key ${position} ${key}`, `${name} has ${key}, which clients reject: ${remedy}`]];
    // Clients do not verify the signature of a root.
    if (!hasWeakSignature(certificate) || isSelfSigned(certificate)) return [];
    return [[`signature ${position}`, `${name} is signed with SHA-1 or MD5, which clients reject`]];
  });
}

// Node accepts some keys and signatures in a certificate that browsers, Go or Java do not.
const rsaBitsMin = 2_048;
/** The curves of TLS 1.3. */
const curves = ['prime256v1', 'secp384r1', 'secp521r1'];

/** Describes the key of the certificate; undefined if clients accept it. */
function findWeakKey({ publicKey }: X509Certificate): string | undefined {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = publicKey;
  const { modulusLength = 0, namedCurve = 'a curve without a name' } = details ?? {};
  if (type === 'rsa')
    return modulusLength < rsaBitsMin ? `an RSA key of ${modulusLength} bits` : undefined;
  if (type === 'ec') return curves.includes(namedCurve) ? undefined : `a key on ${namedCurve}`;
  return type === 'ed25519' ? undefined : `a key of the type ${type}`;
}

/** RSA with MD5, and RSA, DSA and ECDSA with SHA-1. */
const weakSignatures = [
  '1.2.840.113549.1.1.4',
  '1.2.840.113549.1.1.5',
  '1.2.840.10040.4.3',
  '1.2.840.10045.4.1',
];

function hasWeakSignature({ raw }: X509Certificate): boolean {
  const certificate = new DerReader(raw).enter();
  certificate?.readElement(); // the signed part
  return weakSignatures.includes(certificate?.enter()?.readObjectIdentifier() ?? '');
}

function hostFaults(certificate: X509Certificate, host: string): Fault[] {
  if (isValidFor(certificate, host)) return [];
  const names = namesOf(certificate).join(', ') || 'no host';
  return [[`host ${host}`, `${nameOf(certificate)} is valid for ${names}, and not for ${host}`]];
}

/** The faults of CAs that have issued more than they may. */
function constraintFaults([leaf, ...authorities]: Chain): Fault[] {
  const names = extensionsOf(leaf).alternativeNames;
  return authorities.flatMap((authority, intermediatesBelow): Fault[] => {
    const { basicConstraints, nameConstraints } = extensionsOf(authority);
    const reason =
      basicConstraints?.isCa === false
        ? 'it is not a CA'
        : intermediatesBelow > (basicConstraints?.pathLengthMax ?? Number.POSITIVE_INFINITY)
          ? 'it does not allow this number of intermediate CAs'
          : nameConstraints && names && findForbiddenName(nameConstraints, names);
    if (reason === undefined) return [];
    return [['constraint', `${nameOf(authority)} cannot vouch for ${nameOf(leaf)}: ${reason}`]];
  });
}

/** With a private CA that is not known here, only the previous chain shows what is missing. */
function findLostIntermediate(chain: Chain, previous: Chain, trusted: Chain): string | undefined {
  const path = findPath(chain, trusted);
  const top = path.at(-1)!;
  if (isTrusted(top, trusted)) return undefined;
  const previousPath = findPath(previous, []);
  if (isSelfSigned(top)) {
    const isNew = path.length === 1 && !isSelfSigned(previous[0]);
    return isNew
      ? `${nameOf(top)} is self-signed, and a CA has issued the previous one`
      : undefined;
  }
  const lost = previousPath
    .slice(1)
    .find((other) => other.subject === top.issuer && !isSelfSigned(other));
  if (lost !== undefined)
    return `the certificate of the intermediate CA ${quote(lost.subject)} is missing: append it`;
  const hadIssuers = previousPath.length === previous.length;
  return hadIssuers && path.length === 1 && chain.length > 1 ? wrongIssuer(top) : undefined;
}

const wrongIssuer = (certificate: X509Certificate): string =>
  `${nameOf(certificate)} is issued by ${quote(certificate.issuer)}, and the certificates of other CAs follow it`;

/** Clients may reach a server under any of its names, as long as the previous chain is valid. */
function findLostNames([leaf]: Chain, [previous]: Chain, use: CertificateUse): string | undefined {
  const hasExpired = Date.parse(previous.validTo) < Date.now();
  if (!use.purposes.includes('server') || hasExpired) return undefined;
  const hadAlternativeNames = previous.subjectAltName !== undefined;
  // A common name need not be that of a host.
  if (!hadAlternativeNames && use.hosts?.some((host) => isValidFor(leaf, host))) return undefined;
  const lost = findMissingNames(leaf, previous);
  if (lost.length === 0) return undefined;
  const remedy = 'if no client uses that, start the process again';
  return `${nameOf(leaf)} is valid for ${namesOf(leaf).join(', ') || 'no host'}, and not for ${lost.join(', ')} like the previous one: ${remedy}`;
}

/** The host names and IP addresses of an earlier certificate for which this one is not valid. */
export function findMissingNames(certificate: X509Certificate, earlier: X509Certificate): string[] {
  // Go's clients and browsers never compare the common name.
  if (earlier.subjectAltName !== undefined && certificate.subjectAltName === undefined)
    return namesOf(earlier);
  const names = namesOf(certificate);
  return namesOf(earlier).filter((host) => !names.includes(host) && !isValidFor(certificate, host));
}

function isValidFor(certificate: X509Certificate, host: string): boolean {
  try {
    return certificate.checkIP(host) !== undefined;
  } catch {
    return certificate.checkHost(host) !== undefined; // not an IP address
  }
}

/** The host names and IP addresses of a certificate. Without any, clients compare its common name. */
function namesOf({ subjectAltName = '', subject = '' }: X509Certificate): string[] {
  const names = subjectAltName
    .split(', ')
    .flatMap((name) => /^(?:DNS|IP Address):(.*)/.exec(name)?.[1] ?? []);
  const commonName = /^CN=(.*)/m.exec(subject)?.[1];
  return names.length > 0 || commonName === undefined ? names : [commonName];
}

/** Node does not report these extensions. None if the certificate has a form that only OpenSSL reads. */
function extensionsOf({ raw }: X509Certificate): Extensions {
  const parsed = parseDeferringKey(nodeCertificates, raw);
  return typeof parsed === 'string' ? noExtensions : parsed.extensions;
}

const quote = (name = ''): string => JSON.stringify(name.replaceAll('\n', ', '));
const nameOf = ({ subject }: X509Certificate): string => `the certificate ${quote(subject)}`;
