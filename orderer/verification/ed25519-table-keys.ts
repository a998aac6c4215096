/**
 * Verifies the Ed25519 signatures of a few keys that sign very often, as consenters do in a fetched
 * chain. With tables of the multiples of the key and of the base point, a signature takes less than
 * half of libsodium's time. The rules are those of `ledger/crypto/strict-ed25519.ts`.
 */
import { hash } from 'node:crypto';
import type { Ed25519Tables } from '../../ledger/bulk/bulk.ts';
import type { PublicKey } from '../../ledger/crypto/crypto.ts';
import { isStrictPoint, isStrictSignature } from '../../ledger/crypto/strict-ed25519.ts';

/** B and its order L, from RFC 8032. */
const basePoint = Buffer.from(`58${'66'.repeat(31)}`, 'hex');
const order = 2n ** 252n + 27742317777372353535851937790883648493n;

export class Ed25519TableKeys {
  readonly #tables: Ed25519Tables;
  readonly #baseTable: Uint8Array;

  constructor(tables: Ed25519Tables) {
    this.#tables = tables;
    this.#baseTable = new Uint8Array(tables.tableBytes);
    tables.fill(this.#baseTable, basePoint);
  }

  /**
   * The key with these 32 bytes. `plainKey` is the same key without a table. It has the last word on
   * a signature that the table rejects, because that gets a peer banned.
   */
  key(bytes: Uint8Array, plainKey: PublicKey): PublicKey {
    if (!isStrictPoint(bytes)) return plainKey;
    const negated = Uint8Array.from(bytes);
    negated[31]! ^= 0x80;
    const table = new Uint8Array(this.#tables.tableBytes);
    if (!this.#tables.fill(table, negated)) return plainKey;
    /** R = S·B + k·(−A), where k = SHA-512(R ‖ A ‖ message) modulo L. */
    const isValid = (message: Uint8Array, signature: Uint8Array): boolean => {
      if (!isStrictSignature(signature)) return false;
      const [r, s] = [signature.subarray(0, 32), signature.subarray(32)];
      const k = reduce(hash('sha512', Buffer.concat([r, bytes, message]), 'buffer'));
      return this.#tables.isSum(r, s, this.#baseTable, k, table);
    };
    return {
      algorithm: 'ed25519',
      verify: (message, signature) =>
        isValid(message, signature) || plainKey.verify(message, signature),
    };
  }
}

/** A little-endian number modulo L, in 32 bytes. Overwrites `digest`. */
function reduce(digest: Buffer): Uint8Array {
  const remainder = BigInt(`0x${digest.reverse().toString('hex')}`) % order;
  return Buffer.from(remainder.toString(16).padStart(64, '0'), 'hex').reverse();
}
