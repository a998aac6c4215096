/** Keys of certificates, from the one operation in which the implementations of `Crypto` differ. */
import type { CertificateKey, Curve, HashAlgorithm, PublicKey } from '../crypto-interface.ts';
import { parseLowSignature, parseSignature } from './strict-ecdsa.ts';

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

export function ed25519Key({ verify }: PublicKey): CertificateKey {
  return {
    algorithm: 'ed25519',
    verify,
    verifyWith: (_hash, message, signature) => verify(message, signature),
  };
}
