/**
 * Finds the chains from a certificate to the roots of an organisation, as Go's `Certificate.Verify`
 * does (RFC 5280, 6.1). Errors have the words of that function.
 */
import type { CertificateCrypto } from '../../crypto-interface.ts';
import { equalBytes } from '../../protobuf.ts';
import type { X509Certificate } from './certificate.ts';
import { hasValidPolicies } from './certificate-policies.ts';
import { commonName, organization, valuesOf } from './distinguished-name.ts';
import { findForbiddenName } from './name-constraints.ts';
import { signatureError } from './signature.ts';
import { formatTime } from './time.ts';

/** From the certificate to a root. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]];

export type Authorities = {
  readonly roots: readonly X509Certificate[];
  readonly intermediates: readonly X509Certificate[];
};

/** Maximum number of signatures that are verified for one certificate. */
const signatureChecksMax = 100;

const certSign = 1 << 5;
const anyExtendedKeyUsage = '2.5.29.37.0';

/** Extended key usages. */
export const keyPurposes = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;

/**
 * Returns why there is no valid chain. `timeMs` is the time at which all certificates must be valid.
 * `purpose`: the extended key usage that they must allow. Go's default is that of servers.
 */
export function findChains(
  crypto: CertificateCrypto,
  certificate: X509Certificate,
  authorities: Authorities,
  timeMs: number,
  purpose: string = keyPurposes.server,
): readonly Chain[] | string {
  const reason = invalidity(certificate, [], timeMs, false);
  if (reason !== undefined) return reason;
  const isRoot = authorities.roots.some((root) => equalBytes(root.der, certificate.der));
  const candidates: readonly Chain[] | string = isRoot
    ? [[certificate]]
    : searchChains(crypto, certificate, authorities, timeMs);
  if (typeof candidates === 'string') return candidates;
  const reasons = candidates.map((chain) => chainError(chain, purpose));
  const chains = candidates.filter((_, index) => reasons[index] === undefined);
  return chains.length > 0 ? chains : (reasons[0] as string);
}

function searchChains(
  crypto: CertificateCrypto,
  certificate: X509Certificate,
  authorities: Authorities,
  timeMs: number,
): readonly Chain[] | string {
  let signatureChecks = 0;
  /** All chains to a root that begin with `chain`, or why there is none. */
  function extend(chain: Chain): readonly Chain[] | string {
    const child = chain.at(-1) as X509Certificate;
    const found: Chain[] = [];
    let hint = '';
    let failure: string | undefined;
    const { roots, intermediates } = authorities;
    for (const isIntermediate of [false, true]) {
      for (const parent of parentsOf(child, isIntermediate ? intermediates : roots)) {
        if (++signatureChecks > signatureChecksMax)
          return found.length > 0
            ? found
            : 'x509: signature check attempts limit reached while verifying certificate chain';
        if (isInChain(parent, chain)) continue;
        const signature = signedByError(crypto, child, parent);
        const reason = signature ?? invalidity(parent, chain, timeMs, isIntermediate);
        // The last reason that is not about a signature is reported itself, others as a hint.
        if (signature === undefined) failure = reason;
        if (reason !== undefined) {
          hint ||= hintOf(reason, parent);
          continue;
        }
        const longer: Chain = [...chain, parent];
        const chains = isIntermediate ? extend(longer) : [longer];
        if (typeof chains === 'string') failure = chains;
        else found.push(...chains);
      }
    }
    if (found.length > 0) return found;
    return failure ?? `x509: certificate signed by unknown authority${hint}`;
  }
  return extend([certificate]);
}

/** Returns why `parent` did not, or may not, sign the certificate. */
export function signedByError(
  crypto: CertificateCrypto,
  certificate: X509Certificate,
  parent: X509Certificate,
): string | undefined {
  const { basicConstraints, keyUsage } = parent.extensions;
  const isCa = basicConstraints?.isCa ?? parent.version !== 3;
  if (!isCa || (keyUsage !== 0 && (keyUsage & certSign) === 0))
    return 'x509: invalid signature: parent certificate cannot sign this kind of certificate';
  const { signatureAlgorithm } = certificate;
  if ('hash' in signatureAlgorithm && signatureAlgorithm.hash === 'sha1')
    return `x509: cannot verify signature: insecure algorithm SHA1-${signatureAlgorithm.kind.toUpperCase()}`;
  return signatureError(crypto, parent.key, certificate);
}

/** Authorities with the issuer's name, those first whose key ID matches. */
function parentsOf(
  child: X509Certificate,
  authorities: readonly X509Certificate[],
): readonly X509Certificate[] {
  const { authorityKeyId } = child.extensions;
  const rank = ({ extensions: { subjectKeyId } }: X509Certificate): number => {
    if (equalBytes(subjectKeyId ?? new Uint8Array(0), authorityKeyId)) return 0;
    return (subjectKeyId?.length ?? 0) === 0 || authorityKeyId.length === 0 ? 1 : 2;
  };
  return authorities
    .filter(({ subject }) => equalBytes(subject, child.issuer))
    .sort((a, b) => rank(a) - rank(b));
}

/** True if the chain has a certificate of the same subject and key. Prevents loops. */
function isInChain(candidate: X509Certificate, chain: Chain): boolean {
  const names = candidate.extensions.alternativeNames?.der;
  return chain.some(({ subject, publicKeyInfo, extensions: { alternativeNames } }) => {
    if (!equalBytes(subject, candidate.subject)) return false;
    if (!equalBytes(publicKeyInfo, candidate.publicKeyInfo)) return false;
    if (names === undefined || alternativeNames === undefined)
      return names === alternativeNames?.der;
    return equalBytes(names, alternativeNames.der);
  });
}

/** Returns why the certificate cannot follow the chain, or begin one if it is empty. */
function invalidity(
  certificate: X509Certificate,
  chain: readonly X509Certificate[],
  timeMs: number,
  isIntermediate: boolean,
): string | undefined {
  const { extensions, notBeforeMs, notAfterMs } = certificate;
  if (extensions.hasUnhandled) return 'x509: unhandled critical extension';
  if (timeMs < notBeforeMs || timeMs > notAfterMs) {
    const limit =
      timeMs < notBeforeMs
        ? `before ${formatTime(notBeforeMs)}`
        : `after ${formatTime(notAfterMs)}`;
    return `x509: certificate has expired or is not yet valid: current time ${formatTime(timeMs)} is ${limit}`;
  }
  if (isIntermediate && extensions.basicConstraints?.isCa !== true)
    return 'x509: certificate is not authorized to sign other certificates';
  if (chain.length - 1 > (extensions.basicConstraints?.pathLengthMax ?? Number.POSITIVE_INFINITY))
    return 'x509: too many intermediates for path length constraint';
  return undefined;
}

/** The error for a chain that does not allow the requested purpose. */
export const incompatibleUsage = 'x509: certificate specifies an incompatible key usage';

/** Returns why a complete chain is invalid. */
function chainError(chain: Chain, purpose: string): string | undefined {
  if (!hasValidPolicies(chain))
    return 'x509: no valid chains built: 1 candidate chains with invalid policies';
  if (!allowsPurpose(chain, purpose)) return incompatibleUsage;
  for (const [index, authority] of chain.entries()) {
    const { nameConstraints } = authority.extensions;
    if (nameConstraints === undefined) continue;
    for (const { extensions } of chain.slice(0, index)) {
      const reason =
        extensions.alternativeNames &&
        findForbiddenName(nameConstraints, extensions.alternativeNames);
      if (reason !== undefined)
        return `x509: a root or intermediate certificate is not authorized to sign for this name: ${reason}`;
    }
  }
  return undefined;
}

/** True unless a certificate lists extended key usages without this one. */
function allowsPurpose(chain: Chain, purpose: string): boolean {
  return chain.every(
    ({ extensions: { extendedKeyUsages: usages } }) =>
      usages.length === 0 || usages.includes(anyExtendedKeyUsage) || usages.includes(purpose),
  );
}

function hintOf(reason: string, { subjectName, serial }: X509Certificate): string {
  const name =
    valuesOf(subjectName, commonName).at(-1) ||
    valuesOf(subjectName, organization)[0] ||
    `serial:${BigInt(`0x${serial}`)}`;
  return ` (possibly because of ${JSON.stringify(reason)} while trying to verify candidate authority certificate ${JSON.stringify(name)})`;
}
