/**
 * The hashes, signatures and random bytes of the counter's process, from Node alone. libsodium would sign and
 * verify in half the time, but a subverted package of the orderer would then run in its counter, too.
 */
import {
  createHash,
  createPublicKey,
  type KeyObject,
  randomBytes,
  sign,
  verify,
} from 'node:crypto';
import type { CounterPlatform } from '../counter.ts';
import { instanceBytes, keyBytes, type Sha256 } from '../interface.ts';

/** SubjectPublicKeyInfo of an Ed25519 key in DER, up to the key. */
const publicKeyPrefix = '302a300506032b6570032100';
const cachedKeysMax = 4096;

export const sha256: Sha256 = (...parts) =>
  parts.reduce((hash, part) => hash.update(part), createHash('sha256')).digest();

export const drawInstance = (): string => randomBytes(instanceBytes).toString('hex');

export function platformOf(privateKey: KeyObject): CounterPlatform {
  const publicKey = createPublicKey(privateKey).export({ format: 'der', type: 'spki' });
  // Parsing a key takes about as long as verifying a signature.
  const parsedKeys = new Map<string, KeyObject>();
  const parse = (key: string): KeyObject => {
    if (parsedKeys.size >= cachedKeysMax) parsedKeys.clear();
    const parsed =
      parsedKeys.get(key) ??
      createPublicKey({
        key: Buffer.from(publicKeyPrefix + key, 'hex'),
        format: 'der',
        type: 'spki',
      });
    parsedKeys.set(key, parsed);
    return parsed;
  };
  return {
    key: publicKey.subarray(-keyBytes).toString('hex'),
    userId: process.geteuid?.(),
    sha256,
    drawInstance,
    sign: (bytes) => sign(null, bytes, privateKey).toString('hex'),
    verify: (key, bytes, signature) =>
      verify(null, bytes, parse(key), Buffer.from(signature, 'hex')),
  };
}
