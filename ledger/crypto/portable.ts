/**
 * Hashes and signatures without node:crypto: the reference implementation, which also runs in
 * browsers.
 */

import { type ECDSA, ecdsa, weierstrass } from '@noble/curves/abstract/weierstrass.js';
import { p256, p384, p521 } from '@noble/curves/nist.js';
import { bytesToNumberLE } from '@noble/curves/utils.js';
import { Point } from '@noble/ed25519';
import { attempt } from '../../base/attempt.ts';
import type { CertificateKey, Crypto, Curve, KeyAlgorithm } from '../crypto-interface.ts';
import { hashWith, sha224 } from '../portable-hashes.ts';
import { createCrypto, ecdsaKey, ed25519Key } from './certificate-key.ts';
import { isStrictPoint, isStrictSignature } from './strict-ed25519.ts';

export const portableCrypto: Crypto = createCrypto({ hash: hashWith, key: certificateKey });

function certificateKey(algorithm: KeyAlgorithm, bytes: Uint8Array): CertificateKey | undefined {
  const key = Uint8Array.from(bytes);
  if (algorithm === 'ed25519') {
    if (!isStrictPoint(key)) return undefined;
    return ed25519Key({
      verify: (message, signature) =>
        isStrictSignature(signature) && verifyEquation(key, message, signature),
    });
  }
  const curve = curves[algorithm]();
  if (!curve.utils.isValidPublicKey(key, false)) return undefined;
  return ecdsaKey(algorithm, (hash, message, compact) =>
    curve.verify(compact, hashWith(hash, message), key, { lowS: false, prehash: false }),
  );
}

const curves: Readonly<Record<Curve, () => ECDSA>> = {
  p224,
  p256: () => p256,
  p384: () => p384,
  p521: () => p521,
};

let p224Curve: ECDSA | undefined;

/** P-224 (FIPS 186-4, D.1.2.2), which noble does not define. */
function p224(): ECDSA {
  p224Curve ??= ecdsa(
    weierstrass({
      p: 2n ** 224n - 2n ** 96n + 1n,
      n: 0xffffffffffffffffffffffffffff16a2e0b8f03e13dd29455c5c2a3dn,
      h: 1n,
      a: 2n ** 224n - 2n ** 96n - 2n,
      b: 0xb4050a850c04b3abf54132565044b0b7d7bfd8ba270b39432355ffb4n,
      Gx: 0xb70e0cbd6bb4bf7f321390b94a03c1d356c21122343280d6115c1d21n,
      Gy: 0xbd376388b5f723fb4c22dfe6cd4375a05a07476444d5819985007e34n,
    }),
    sha224,
  );
  return p224Curve;
}

/** True if R = S·B − k·A, compared as bytes and without cofactor. */
function verifyEquation(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  const a = attempt(() => Point.fromBytes(key));
  if (a === undefined) return false; // not on the curve
  const r = signature.subarray(0, 32);
  const k = bytesToNumberLE(hashWith('sha512', r, key, message)) % order;
  const s = bytesToNumberLE(signature.subarray(32));
  const computedR = multiply(Point.BASE, s).subtract(multiply(a, k)).toBytes();
  return computedR.every((byte, index) => byte === r[index]);
}

const order = Point.CURVE().n;

/** noble does not accept 0 as a scalar. */
function multiply(point: Point, scalar: bigint): Point {
  return scalar === 0n ? Point.ZERO : point.multiply(scalar, false);
}
