/** Hashes and signatures with node:crypto. */

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash as hashOnce,
  type KeyObject,
  sign,
  verify,
} from 'node:crypto';
import { attempt } from '../../base/attempt.ts';
import type {
  CertificateCrypto,
  CertificateKey,
  Crypto,
  Curve,
  KeyAlgorithm,
  Signer,
} from '../crypto-interface.ts';
import { concat } from '../protobuf.ts';
import { createCrypto, ecdsaKey, ed25519Key } from './certificate-key.ts';
import { toLowSignature } from './strict-ecdsa.ts';
import { isStrictPoint, isStrictSignature } from './strict-ed25519.ts';

/** A client mostly hashes a few dozen bytes. For these, a `Hash` object would double the time. */
const shortInput = new Uint8Array(1024);
const viewOfShortInput = (length: number): Uint8Array => shortInput.subarray(0, length);

export const nodeCertificates: CertificateCrypto = {
  hash(algorithm, ...parts) {
    let length = 0;
    for (const part of parts) length += part.length;
    if (length <= shortInput.length)
      return hashOnce(algorithm, concat(parts, viewOfShortInput), 'buffer');
    const hash = createHash(algorithm);
    for (const part of parts) hash.update(part);
    return hash.digest();
  },
  key: certificateKey,
};

export const nodeCrypto: Crypto = createCrypto(nodeCertificates);

/** SubjectPublicKeyInfo in DER up to the key, and the length of the key. */
const keyFormats: Readonly<Record<KeyAlgorithm, readonly [prefix: string, bytes: number]>> = {
  ed25519: ['302a300506032b6570032100', 32],
  p224: ['304e301006072a8648ce3d020106052b81040021033a00', 57],
  p256: ['3059301306072a8648ce3d020106082a8648ce3d030107034200', 65],
  p384: ['3076301006072a8648ce3d020106052b81040022036200', 97],
  p521: ['30819b301006072a8648ce3d020106052b8104002303818600', 133],
};

function certificateKey(algorithm: KeyAlgorithm, bytes: Uint8Array): CertificateKey | undefined {
  const [prefix, length] = keyFormats[algorithm];
  // OpenSSL would ignore bytes behind the key, and accept a compressed point.
  if (bytes.length !== length || (algorithm !== 'ed25519' && bytes[0] !== 4)) return undefined;
  if (algorithm === 'ed25519' && !isStrictPoint(bytes)) return undefined;
  const spki = Buffer.concat([Buffer.from(prefix, 'hex'), bytes]);
  // It fails if the point is not on the curve.
  const key = attempt(() => createPublicKey({ key: spki, format: 'der', type: 'spki' }));
  if (key === undefined) return undefined;
  if (algorithm === 'ed25519') {
    return ed25519Key({
      verify: (message, signature) =>
        isStrictSignature(signature) && verify(null, message, key, signature),
    });
  }
  const dsaEncoding = 'ieee-p1363';
  return ecdsaKey(algorithm, (hash, message, compact) =>
    verify(hash, message, { key, dsaEncoding }, compact),
  );
}

/**
 * Creates a signer from a private key in PEM (`PRIVATE KEY` or `EC PRIVATE KEY`, not encrypted).
 * Throws unless it is an Ed25519 or P-256 key.
 */
export function signerFromPem(pem: string): Signer {
  return signerFromKey(parsePrivateKey(pem));
}

/** Throws unless it is an Ed25519 or P-256 key. */
export function signerFromKey(key: KeyObject): Signer {
  const signer = identitySignerFromKey(key);
  if (signer.algorithm === 'ed25519' || signer.algorithm === 'p256') return signer;
  throw new Error(unsupportedKey);
}

const unsupportedKey = 'a signing key must be Ed25519 or P-256';
const curvesByName: Readonly<Record<string, Curve>> = {
  secp224r1: 'p224',
  prime256v1: 'p256',
  secp384r1: 'p384',
  secp521r1: 'p521',
};

/** Undefined unless it is a key for ECDSA, on a curve that Fabric accepts. */
export const curveOf = (key: KeyObject): Curve | undefined =>
  curvesByName[key.asymmetricKeyDetails?.namedCurve ?? ''];

/**
 * As `signerFromKey`, for the identity of a Fabric organisation, whose key may be on another curve.
 * Fabric signs the SHA-256 of a message on all curves. Orderers cannot vote with such a key.
 */
export function identitySignerFromKey(key: KeyObject): Signer {
  const publicKeyPem = createPublicKey(key).export({ format: 'pem', type: 'spki' }).toString();
  if (key.asymmetricKeyType === 'ed25519')
    return { algorithm: 'ed25519', publicKeyPem, sign: (message) => sign(null, message, key) };
  const curve = curveOf(key);
  if (curve === undefined) throw new Error(unsupportedKey);
  return {
    algorithm: curve,
    publicKeyPem,
    sign: (message) =>
      toLowSignature(curve, sign('sha256', message, { key, dsaEncoding: 'ieee-p1363' })),
  };
}

/** OpenSSL's errors do not say what is wrong. */
function parsePrivateKey(pem: string): KeyObject {
  try {
    return createPrivateKey(pem);
  } catch (cause) {
    throw new Error('not a private key in PEM format, without a passphrase', { cause });
  }
}

/**
 * The 32-byte seed of an Ed25519 private key, which is the end of its PKCS #8 encoding. The caller
 * must wipe it after use.
 */
export function ed25519Seed(pem: string): Uint8Array {
  return createPrivateKey(pem).export({ format: 'der', type: 'pkcs8' }).subarray(-32);
}

export function generateSigner(algorithm: Signer['algorithm']): {
  readonly signer: Signer;
  readonly privateKeyPem: string;
} {
  const { privateKey } =
    algorithm === 'ed25519'
      ? generateKeyPairSync('ed25519')
      : generateKeyPairSync('ec', { namedCurve: `P-${algorithm.slice(1)}` });
  const privateKeyPem = privateKey.export({ format: 'pem', type: 'pkcs8' }).toString();
  return { signer: identitySignerFromKey(privateKey), privateKeyPem };
}
