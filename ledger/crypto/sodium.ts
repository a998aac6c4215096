/**
 * The fastest available implementation. Ed25519 uses libsodium, which takes half the time of
 * `node:crypto`; libsodium itself enforces the rules in `strict-ed25519.ts`, so signatures need no
 * check beforehand. A version with other rules is not used. Hashes use the native addon of `bulk`,
 * which takes a fifth of the time for short inputs, and so do signatures of keys that sign often
 * (`p256-verifier.ts`, `ed25519-table-keys.ts`). Where either cannot be loaded, `node:crypto` is used
 * instead.
 */
import { createRequire } from 'node:module';
import { createP256Tables, ed25519Arithmetic, ed25519Tables } from '../../native/crypto.ts';
import { nativeBulk } from '../bulk/native.ts';
import {
  type CertificateCrypto,
  type Crypto,
  type PublicKey,
  type Signer,
  type VerificationKey,
  verifyEach,
} from '../crypto-interface.ts';
import { createCrypto, ed25519Key } from './certificate-key.ts';
import { Ed25519TableKeys } from './ed25519-table-keys.ts';
import { ed25519Seed, nodeCertificates, nodeCrypto, signerFromPem } from './node.ts';
import { P256Verifier } from './p256-verifier.ts';
import { isStrictPoint } from './strict-ed25519.ts';
import { isStrictVerifier } from './strict-verifier.ts';

type Sodium = {
  crypto_sign_verify_detached(
    signature: Uint8Array,
    message: Uint8Array,
    publicKey: Uint8Array,
  ): boolean;
  crypto_sign_detached(signature: Uint8Array, message: Uint8Array, secretKey: Uint8Array): void;
  crypto_sign_seed_keypair(publicKey: Uint8Array, secretKey: Uint8Array, seed: Uint8Array): void;
  /** Locked memory between guard pages, left out of core dumps. */
  sodium_malloc(bytes: number): Uint8Array;
};

/**
 * `package.json` names one version of this package. Its addon comes compiled, and one that is built for a later Node ends
 * the process when it is loaded, which no `catch` can prevent.
 */
function loadSodium(): Sodium | undefined {
  try {
    const sodium: Sodium = createRequire(import.meta.url)('sodium-native');
    const isStrict = isStrictVerifier((key, message, signature) =>
      sodium.crypto_sign_verify_detached(signature, message, key),
    );
    // Later versions of libsodium may accept other signatures than the other orderers.
    return isStrict ? sodium : undefined;
  } catch {
    return undefined; // not built for this platform
  }
}
const sodium = loadSodium();

const bulk = nativeBulk();
const { sha256, dataHash, envelopeIds } = typeof bulk === 'string' ? nodeCrypto : bulk;

const p256Verifier = createP256Tables && new P256Verifier(sha256, createP256Tables);

const ed25519TableKeys = ed25519Tables && new Ed25519TableKeys(ed25519Tables, ed25519Arithmetic);

const certificates: CertificateCrypto = {
  ...nodeCertificates,
  key(algorithm, bytes) {
    if (sodium === undefined || algorithm !== 'ed25519') {
      const key = nodeCertificates.key(algorithm, bytes);
      return key?.algorithm === 'p256' ? (p256Verifier?.key(bytes, key) ?? key) : key;
    }
    // `node:crypto` checks no more than this, and takes as long for a key as libsodium for two signatures.
    if (!isStrictPoint(bytes)) return undefined;
    const plainKey = sodiumPublicKey(sodium, Uint8Array.from(bytes));
    return ed25519TableKeys?.key(bytes, plainKey) ?? ed25519Key(plainKey);
  },
};

/** The fastest implementation that this machine supports. */
export const fastestCrypto: Crypto = {
  ...createCrypto(certificates),
  sha256,
  dataHash,
  envelopeIds,
};

/**
 * For each signature 1 if it is valid, else 0. Takes less time than one call for each, if the keys
 * are of `fastestCrypto`.
 */
export function verifySignatures(
  keys: readonly VerificationKey[],
  messages: readonly Uint8Array[],
  signatures: readonly Uint8Array[],
): Uint8Array {
  const verifier = keys.some(({ algorithm }) => algorithm === 'p256')
    ? p256Verifier
    : ed25519TableKeys;
  return verifier?.verifyAll(keys, messages, signatures) ?? verifyEach(keys, messages, signatures);
}

function sodiumPublicKey(sodium: Sodium, key: Uint8Array): PublicKey {
  return {
    algorithm: 'ed25519',
    verify: (message, signature) =>
      signature.length === 64 && sodium.crypto_sign_verify_detached(signature, message, key),
  };
}

/** Like `signerFromPem`, with the fastest implementation that this machine supports. */
export function fastestSigner(pem: string): Signer {
  const signer = signerFromPem(pem);
  if (sodium === undefined || signer.algorithm !== 'ed25519') return signer;
  const seed = ed25519Seed(pem);
  const secretKey = sodium.sodium_malloc(64);
  sodium.crypto_sign_seed_keypair(new Uint8Array(32), secretKey, seed);
  seed.fill(0);
  return {
    ...signer,
    sign(message) {
      const signature = new Uint8Array(64);
      sodium.crypto_sign_detached(signature, message, secretKey);
      return signature;
    },
  };
}
