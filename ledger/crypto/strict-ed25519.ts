/**
 * The rules by which all orderers accept Ed25519 signatures. Libraries differ: node:crypto, noble
 * and libsodium accept different sets of signatures, and a signature that only some orderers accept
 * would split them. These are libsodium's rules:
 *
 * 1. the signature is 64 bytes, R ‖ S, and S < L (little-endian);
 * 2. A (the key) and R are canonical: y < p = 2^255 − 19, ignoring the sign bit;
 * 3. neither is of small order;
 * 4. R = S·B − k·A without cofactor, compared as bytes.
 *
 * This file implements 1–3; each implementation of `Crypto` adds 4. Test cases:
 * test/vectors/ed25519-speccheck.json.
 */
import { fromHex } from '../../base/text.ts';

/** L, the order of the base point, little-endian. */
const order = bytes('edd3f55c1a631258d69cf7a2def9de1400000000000000000000000000000010');

/** p, little-endian. */
const prime = bytes('edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f');

/** The y coordinates of all points of order 1, 4, 2 and 8. */
const smallOrderPoints = [
  '0100000000000000000000000000000000000000000000000000000000000000',
  '0000000000000000000000000000000000000000000000000000000000000000',
  'ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f',
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
].map(bytes);

/** True if the signature satisfies rules 1–3. */
export function isStrictSignature(signature: Uint8Array): boolean {
  return (
    signature.length === 64 &&
    beginsWithStrictPoint(signature) &&
    compare(signature, 32, order, 0xff) < 0
  );
}

/** True if the encoded point satisfies rules 2 and 3. Rule 4 fails if it is not on the curve. */
export function isStrictPoint(point: Uint8Array): boolean {
  return point.length === 32 && beginsWithStrictPoint(point);
}

function beginsWithStrictPoint(bytes: Uint8Array): boolean {
  for (const small of smallOrderPoints) if (compare(bytes, 0, small, 0x7f) === 0) return false;
  return compare(bytes, 0, prime, 0x7f) < 0;
}

/**
 * Compares two little-endian 32-byte numbers, of which the first begins at `start`. `topMask` selects
 * the bits of its top byte that count.
 */
function compare(a: Uint8Array, start: number, b: Uint8Array, topMask: number): number {
  for (let index = 31; index >= 0; index--) {
    const difference = (a[start + index]! & (index === 31 ? topMask : 0xff)) - b[index]!;
    if (difference !== 0) return difference;
  }
  return 0;
}

function bytes(hex: string): Uint8Array {
  return fromHex(hex) as Uint8Array;
}
