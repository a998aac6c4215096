/**
 * Fabric compares certificates byte by byte. Anyone could change one without invalidating it, by
 * replacing s in its ECDSA signature by n − s. So the certificate with the lower s stands for both.
 */

import { parseSignature, toLowSignature } from '../../crypto/strict-ecdsa.ts';
import type { CertificateCrypto } from '../../crypto-interface.ts';
import { DerReader, encodeElement, tags } from '../../der.ts';
import { equalBytes } from '../../protobuf.ts';
import { parseDeferringKey, type X509Certificate } from './certificate.ts';

/** The certificate with a low s, given the one that signed it. */
export function withLowS(
  crypto: CertificateCrypto,
  certificate: X509Certificate,
  { key }: X509Certificate,
): X509Certificate | string {
  if (!('verifyWith' in key) || key.algorithm === 'ed25519') return certificate;
  const { algorithm } = key;
  const compact = parseSignature(algorithm, certificate.signature);
  if (compact === undefined) return 'x509: malformed signature';
  const signature = toLowSignature(algorithm, compact);
  if (equalBytes(signature, certificate.signature)) return certificate;
  const fields = new DerReader(certificate.der).enter();
  const signedPart = fields?.readElement() as Uint8Array;
  const signatureAlgorithm = fields?.readElement() as Uint8Array;
  const bits = encodeElement(tags.bitString, Uint8Array.of(0), signature);
  return parseDeferringKey(
    crypto,
    encodeElement(tags.sequence, signedPart, signatureAlgorithm, bits),
  );
}
