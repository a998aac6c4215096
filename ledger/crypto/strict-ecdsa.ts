/**
 * ECDSA signatures in DER, on the curves that Fabric accepts: SEQUENCE { INTEGER r, INTEGER s },
 * both integers minimal and above 0, no trailing bytes. Messages must also have a low s (s ≤ n/2):
 * otherwise anyone could turn a valid signature into another valid one. Certificates may have a
 * high s, because X.509 does not forbid it.
 */

import { fromHex } from '../../base/text.ts';
import type { Curve } from '../crypto-interface.ts';
import { encodeElement, encodeUnsigned, tags } from '../der.ts';

/** n, the order of the base point, and ⌊n/2⌋; both big-endian, as long as r and s. */
type Order = { readonly n: Uint8Array; readonly half: Uint8Array };

const orders: Readonly<Record<Curve, Order>> = {
  p224: orderOf('ffffffffffffffffffffffffffff16a2e0b8f03e13dd29455c5c2a3d'),
  p256: orderOf('ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551'),
  p384: orderOf(
    'ffffffffffffffffffffffffffffffffffffffffffffffffc7634d81f4372ddf581a0db248b0a77aecec196accc52973',
  ),
  p521: orderOf(
    '01fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffa51868783bf2f966b7fcc0148f709a5d03bb5c9b8899c47aebb6fb71e91386409',
  ),
};

/** Converts a signature to r ‖ s of equal length; undefined if it is malformed. */
export function parseSignature(curve: Curve, der: Uint8Array): Uint8Array | undefined {
  const { length } = orders[curve].n;
  const compact = new Uint8Array(2 * length);
  const isLong = der[1] === 0x81;
  const start = isLong ? 3 : 2;
  const contentLength = der[start - 1] ?? 0;
  const sAt = readInteger(der, start, compact.subarray(0, length));
  const end = readInteger(der, sAt, compact.subarray(length));
  const isExact =
    der[0] === 0x30 &&
    contentLength >= 0x80 === isLong &&
    start + contentLength === der.length &&
    end === der.length;
  return isExact ? compact : undefined;
}

/** True if s, the second half of the compact signature, is above n/2. */
export function isHighS(curve: Curve, compact: Uint8Array): boolean {
  const { half } = orders[curve];
  for (let index = 0; index < half.length; index++) {
    const difference = (compact[half.length + index] as number) - (half[index] as number);
    if (difference !== 0) return difference > 0;
  }
  return false;
}

/** True if a high s is all that is wrong with a P-256 signature, as with half of those of OpenSSL. */
export function hasHighS(der: Uint8Array): boolean {
  const compact = parseSignature('p256', der);
  return compact !== undefined && isHighS('p256', compact);
}

/** As `parseSignature`, for signatures of messages: also undefined if s is high. */
export function parseLowSignature(curve: Curve, der: Uint8Array): Uint8Array | undefined {
  const compact = parseSignature(curve, der);
  return compact && !isHighS(curve, compact) ? compact : undefined;
}

/** Encodes r ‖ s in DER, with n − s instead of a high s. */
export function toLowSignature(curve: Curve, compact: Uint8Array): Uint8Array {
  const { n } = orders[curve];
  const s = compact.subarray(n.length);
  const r = compact.subarray(0, n.length);
  const lowS = isHighS(curve, compact) ? subtract(n, s) : s;
  return encodeElement(tags.sequence, encodeUnsigned(r), encodeUnsigned(lowS));
}

/**
 * Copies a positive DER INTEGER to the end of `into`. Returns the offset after it, or NaN if it is
 * malformed.
 */
function readInteger(der: Uint8Array, at: number, into: Uint8Array): number {
  const length = der[at + 1] ?? 0;
  const end = at + 2 + length;
  const first = der[at + 2] ?? 0;
  const second = der[at + 3] ?? 0;
  const padded = first === 0;
  const minimal = padded ? length > 1 && second >= 0x80 : first < 0x80;
  const digits = padded ? length - 1 : length;
  const isMalformed = der[at] !== 0x02 || length === 0 || end > der.length || !minimal;
  if (isMalformed || digits > into.length) return Number.NaN;
  into.set(der.subarray(end - digits, end), into.length - digits);
  return end;
}

/** a − b for a ≥ b, both big-endian and of one length. */
function subtract(a: Uint8Array, b: Uint8Array): Uint8Array {
  const difference = new Uint8Array(a.length);
  let borrow = 0;
  for (let index = a.length - 1; index >= 0; index--) {
    const digit = (a[index] as number) - (b[index] as number) - borrow;
    borrow = digit < 0 ? 1 : 0;
    difference[index] = digit;
  }
  return difference;
}

function orderOf(hex: string): Order {
  const n = fromHex(hex) as Uint8Array;
  const half = n.map((byte, index) => (byte >> 1) | (((n[index - 1] ?? 0) & 1) << 7));
  return { n, half };
}
