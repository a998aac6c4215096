/** Hash functions in JavaScript, for the reference implementations in `crypto/` and `bulk/`. */

import { sha1 } from '@noble/hashes/legacy.js';
import { sha224, sha256, sha384, sha512 } from '@noble/hashes/sha2.js';
import { sha3_256, sha3_384 } from '@noble/hashes/sha3.js';
import type { Crypto, HashAlgorithm } from './crypto-interface.ts';

/** The hash function that the curve P-224 is defined with. */
export { sha224 };

const hashes = {
  sha1,
  sha256,
  sha384,
  sha512,
  'sha3-256': sha3_256,
  'sha3-384': sha3_384,
} as const;

export function hashWith(algorithm: HashAlgorithm, ...parts: readonly Uint8Array[]): Uint8Array {
  const hash = hashes[algorithm].create();
  for (const part of parts) hash.update(part);
  return hash.digest();
}

export const portableSha256: Crypto['sha256'] = (...parts) => hashWith('sha256', ...parts);
