/**
 * Verifies RSA signatures of certificates (RFC 8017). Only authorities may have RSA keys, so this
 * is rare, and one implementation serves all.
 */

import { pow } from '@noble/curves/abstract/modular.js';
import { bytesToNumberBE, numberToBytesBE } from '@noble/curves/utils.js';
import { fromHex } from '../../base/text.ts';
import type { CertificateCrypto, HashAlgorithm } from '../crypto-interface.ts';
import { concat, equalBytes } from '../protobuf.ts';

export type RsaKey = {
  readonly algorithm: 'rsa';
  readonly modulus: Uint8Array;
  readonly exponent: number;
};

/** Longer keys would take too long to verify. */
const modulusBytesMax = 2048;
const modulusBytesMin = 128;

/** DigestInfo up to the hash. */
const digestPrefixes: Partial<Record<HashAlgorithm, string>> = {
  sha1: '3021300906052b0e03021a05000414',
  sha256: '3031300d060960864801650304020105000420',
  sha384: '3041300d060960864801650304020205000430',
  sha512: '3051300d060960864801650304020305000440',
};

/** RSASSA-PKCS1-v1_5. */
export function verifyRsa(
  crypto: CertificateCrypto,
  key: RsaKey,
  hash: HashAlgorithm,
  message: Uint8Array,
  signature: Uint8Array,
): boolean {
  const encoded = recover(key, signature);
  const prefix = fromHex(digestPrefixes[hash] ?? '') as Uint8Array;
  if (encoded === undefined || prefix.length === 0) return false;
  const info = concat([prefix, crypto.hash(hash, message)]);
  const padding = new Uint8Array(encoded.length - info.length - 3).fill(0xff);
  return equalBytes(encoded, concat([Uint8Array.of(0, 1), padding, Uint8Array.of(0), info]));
}

/** RSASSA-PSS with a salt as long as the hash, and the same hash in its mask. */
export function verifyRsaPss(
  crypto: CertificateCrypto,
  key: RsaKey,
  hash: HashAlgorithm,
  message: Uint8Array,
  signature: Uint8Array,
): boolean {
  const digest = crypto.hash(hash, message);
  const recovered = recover(key, signature);
  if (recovered === undefined) return false;
  // The encoded message is one bit shorter than the modulus.
  const first = key.modulus[0] as number;
  const encoded = first === 1 ? recovered.subarray(1) : recovered;
  const unusedBits = first === 1 ? 0 : Math.clz32(first) - 24 + 1;
  const seedAt = encoded.length - digest.length - 1;
  const seed = encoded.subarray(seedAt, -1);
  const data = encoded.subarray(0, seedAt);
  const saltAt = data.length - digest.length;
  if (saltAt < 1) return false; // the modulus is too short for this hash
  const hasUnusedBits = ((data[0] as number) & ~(0xff >> unusedBits)) !== 0;
  if (encoded.at(-1) !== 0xbc || hasUnusedBits || (first === 1 && recovered[0] !== 0)) return false;
  const mask = maskOf(crypto, hash, seed, data.length);
  const unmasked = data.map((byte, index) => byte ^ (mask[index] as number));
  unmasked[0] = (unmasked[0] as number) & (0xff >> unusedBits);
  const isPadded = unmasked
    .subarray(0, saltAt)
    .every((byte, at) => byte === (at === saltAt - 1 ? 1 : 0));
  const salt = unmasked.subarray(saltAt);
  return isPadded && equalBytes(crypto.hash(hash, new Uint8Array(8), digest, salt), seed);
}

/** MGF1. */
function maskOf(
  crypto: CertificateCrypto,
  hash: HashAlgorithm,
  seed: Uint8Array,
  length: number,
): Uint8Array {
  const blocks: Uint8Array[] = [];
  for (let size = 0, counter = 0; size < length; counter++) {
    const block = crypto.hash(hash, seed, Uint8Array.of(0, 0, counter >> 8, counter));
    blocks.push(block);
    size += block.length;
  }
  return concat(blocks);
}

/** signature^exponent mod modulus; undefined if the key or the signature has a wrong size. */
function recover(key: RsaKey, signature: Uint8Array): Uint8Array | undefined {
  const { modulus, exponent } = key;
  const isSupported =
    modulus.length >= modulusBytesMin &&
    modulus.length <= modulusBytesMax &&
    exponent > 1 &&
    exponent < 2 ** 31 &&
    exponent % 2 === 1;
  if (!isSupported || signature.length !== modulus.length) return undefined;
  const n = bytesToNumberBE(modulus);
  const s = bytesToNumberBE(signature);
  if (n % 2n === 0n || s >= n) return undefined;
  const result = pow(s, BigInt(exponent), n);
  return numberToBytesBE(result, modulus.length);
}
