/** What the implementations of `Crypto` share, built from the few operations in which they differ. */
import { createBlockDataReader } from '../bulk/block-data-reader.ts';
import type {
  CertificateCrypto,
  CertificateKey,
  Crypto,
  Curve,
  HashAlgorithm,
  PublicKey,
} from '../crypto-interface.ts';
import { parsePublicKey } from '../public-key.ts';
import { parseLowSignature, parseSignature } from './strict-ecdsa.ts';

export function createCrypto(certificates: CertificateCrypto): Crypto {
  const sha256: Crypto['sha256'] = (...parts) => certificates.hash('sha256', ...parts);
  return {
    sha256,
    ...createBlockDataReader(sha256),
    publicKey(pem) {
      const rawKey = parsePublicKey(pem);
      return rawKey && (certificates.key(rawKey.algorithm, rawKey.bytes) as PublicKey | undefined);
    },
    certificates,
  };
}

/** Verifies r ‖ s over the hash of a message. */
type VerifyCompact = (hash: HashAlgorithm, message: Uint8Array, compact: Uint8Array) => boolean;

export function ecdsaKey(curve: Curve, verifyCompact: VerifyCompact): CertificateKey {
  return {
    algorithm: curve,
    verify(message, signature) {
      const compact = parseLowSignature(curve, signature);
      return compact !== undefined && verifyCompact('sha256', message, compact);
    },
    verifyWith(hash, message, signature) {
      const compact = parseSignature(curve, signature);
      return compact !== undefined && verifyCompact(hash, message, compact);
    },
  };
}

export function ed25519Key({ verify }: Pick<PublicKey, 'verify'>): CertificateKey {
  return {
    algorithm: 'ed25519',
    verify,
    verifyWith: (_hash, message, signature) => verify(message, signature),
  };
}
