/**
 * The interface for hashes and signatures. `crypto/` has three implementations: `node.ts`;
 * `sodium.ts`, the fastest, which orderers use; and `portable.ts`, the reference, which runs in
 * browsers. All accept exactly the same signatures.
 */

export type Curve = 'p224' | 'p256' | 'p384' | 'p521';

export type KeyAlgorithm = 'ed25519' | Curve;

/** The hash functions of certificates and of Fabric's organisations. */
export type HashAlgorithm = 'sha1' | 'sha256' | 'sha384' | 'sha512' | 'sha3-256' | 'sha3-384';

/** A key that verifies signatures, parsed and validated once and then used many times. */
export interface VerificationKey {
  /** `rsa` is the algorithm of keys that certificates may have, but that verify nothing. */
  readonly algorithm: KeyAlgorithm | 'rsa';
  /**
   * True if `signature` is a valid signature of `message`. Returns false for malformed input and
   * never throws.
   */
  verify(message: Uint8Array, signature: Uint8Array): boolean;
}

/** For each signature 1 if it is valid, else 0. */
export function verifyEach(
  keys: readonly VerificationKey[],
  messages: readonly Uint8Array[],
  signatures: readonly Uint8Array[],
): Uint8Array {
  return Uint8Array.from(keys, (key, row) =>
    key.verify(messages[row]!, signatures[row]!) ? 1 : 0,
  );
}

/** The key of a consenter, or of a client in channels with Verbatim's own rules. */
export interface PublicKey extends VerificationKey {
  readonly algorithm: 'ed25519' | 'p256';
}

/** The key of an X.509 certificate. */
export interface CertificateKey extends VerificationKey {
  readonly algorithm: KeyAlgorithm;
  /**
   * As `verify`, for signatures of certificates: ECDSA hashes the message with `hash`, and accepts
   * a high s. Ed25519 ignores `hash`.
   */
  verifyWith(hash: HashAlgorithm, message: Uint8Array, signature: Uint8Array): boolean;
}

/** A signing key. */
export interface Signer {
  /** Only identities of Fabric's organisations may have others than `ed25519` and `p256`. */
  readonly algorithm: KeyAlgorithm;
  /** PEM of the public key (`PUBLIC KEY`). */
  readonly publicKeyPem: string;
  sign(message: Uint8Array): Uint8Array;
}

/**
 * Reads a block's data (common.BlockData: `0a length envelope` for each envelope) without copying
 * it.
 */
export interface BlockDataReader {
  /** SHA-256 of the concatenated envelopes; undefined if the data is malformed. */
  dataHash(data: Uint8Array): Uint8Array | undefined;
  /**
   * The envelope IDs, 32 bytes each; undefined if the data is malformed or an envelope is not
   * canonical.
   */
  envelopeIds(data: Uint8Array): Uint8Array | undefined;
}

export interface Crypto extends BlockDataReader {
  /** SHA-256 of the concatenated parts, 32 bytes. */
  sha256(...parts: readonly Uint8Array[]): Uint8Array;
  /**
   * Parses a PEM of type `PUBLIC KEY` or `CERTIFICATE`. Undefined unless it contains a valid
   * Ed25519 or P-256 key.
   */
  publicKey(pem: Uint8Array | string): PublicKey | undefined;
  /**
   * Required for channels with Fabric's organisations. All implementations here have it; one of an
   * application may do without.
   */
  readonly certificates?: CertificateCrypto | undefined;
}

/** The algorithms of X.509 certificates. */
export interface CertificateCrypto {
  /** The hash of the concatenated parts. */
  hash(algorithm: HashAlgorithm, ...parts: readonly Uint8Array[]): Uint8Array;
  /** Imports a key: 32 bytes for Ed25519, else 04 ‖ x ‖ y. Undefined unless it is valid. */
  key(algorithm: KeyAlgorithm, bytes: Uint8Array): CertificateKey | undefined;
}
