/** Ed25519 with a seed of 32 bytes as the private key (RFC 8032 §5.1.5), also in a browser. */
import { hashes, Point, sign } from '@noble/ed25519';
import { toBase64, toHex } from '../base/text.ts';
import { hashWith } from './portable-hashes.ts';

export function publicKeyOfSeed(seed: Uint8Array): Uint8Array {
  const bytes = Uint8Array.from(hashWith('sha512', seed).subarray(0, 32));
  bytes[0]! &= 0xf8;
  bytes[31] = (bytes[31]! & 0x7f) | 0x40;
  const scalar = BigInt(`0x${toHex(bytes.reverse())}`) % Point.CURVE().n;
  // For the base point itself, noble would first build a table, which takes ten times as long.
  return Point.BASE.negate().multiply(scalar).negate().toBytes();
}

/** It takes milliseconds. Orderers sign with Node and `privateKeyPemOfSeed` instead. */
export function signWithSeed(seed: Uint8Array, message: Uint8Array): Uint8Array {
  hashes.sha512 ??= (bytes) => Uint8Array.from(hashWith('sha512', bytes));
  return sign(message, seed);
}

/** The PKCS #8 encoding begins with 16 fixed bytes. */
export function privateKeyPemOfSeed(seed: Uint8Array): string {
  const der = Uint8Array.of(48, 46, 2, 1, 0, 48, 5, 6, 3, 43, 101, 112, 4, 34, 4, 32, ...seed);
  return `-----BEGIN PRIVATE KEY-----\n${toBase64(der)}\n-----END PRIVATE KEY-----\n`;
}
