/**
 * Verifies signatures of Ed25519 keys that sign often, such as those of consenters. With tables of the
 * multiples of the key and of the base point, a signature takes less than half of libsodium's time.
 * The rules are those of `strict-ed25519.ts`.
 */
import type { Ed25519Tables } from '../bulk/bulk.ts';
import type { PublicKey } from '../crypto-interface.ts';
import { KeyTables, type KeyTablesOptions } from './key-tables.ts';
import { isStrictPoint, isStrictSignature } from './strict-ed25519.ts';

/** B, from RFC 8032. */
const basePoint = new Uint8Array(32).fill(0x66).fill(0x58, 0, 1);
/** A table has 500 KB, and making one takes as much time as it saves in 40 signatures. */
const defaultOptions: KeyTablesOptions = { slots: 32, usesMin: 40, periodUses: 65_536 };

export class Ed25519TableKeys {
  readonly #tables: Ed25519Tables;
  readonly #keyTables: KeyTables;
  /** The tables of the negated keys, by slot. Undefined for a key that is not a point. */
  readonly #slots: (Uint8Array | undefined)[] = [];
  #baseTable: Uint8Array | undefined;
  /** Arguments of the addon. New arrays would each allocate memory outside V8's heap. */
  readonly #r = new Uint8Array(32);
  readonly #s = new Uint8Array(32);
  readonly #k = new Uint8Array(32);

  constructor(tables: Ed25519Tables, options = defaultOptions) {
    this.#tables = tables;
    const make = (slot: number, publicKey: Uint8Array): boolean => {
      this.#baseTable ??= this.#makeTable(basePoint);
      this.#slots[slot] = this.#makeTable(publicKey.with(31, publicKey[31]! ^ 0x80));
      return true;
    };
    const isReady = (slot: number): boolean => this.#slots[slot] !== undefined;
    this.#keyTables = new KeyTables({ make, isReady }, options);
  }

  /**
   * The key with these 32 bytes. `plainKey` is the same key without a table. It also decides on a
   * signature that the table rejects, because that can get a peer banned.
   */
  key(bytes: Uint8Array, plainKey: PublicKey): PublicKey {
    if (!isStrictPoint(bytes)) return plainKey;
    const use = this.#keyTables.useOf(bytes);
    const verify = (message: Uint8Array, signature: Uint8Array): boolean => {
      const slot = this.#keyTables.slotOf(use);
      if (slot >= 0 && this.#isValid(this.#slots[slot]!, use.publicKey, message, signature))
        return true;
      this.#keyTables.makeNext();
      return plainKey.verify(message, signature);
    };
    return { algorithm: 'ed25519', verify };
  }

  #makeTable(point: Uint8Array): Uint8Array | undefined {
    const table = new Uint8Array(this.#tables.tableBytes);
    return this.#tables.fill(table, point) ? table : undefined;
  }

  /** R = S·B + k·(−A), where k = SHA-512(R ‖ A ‖ message) modulo L. */
  #isValid(table: Uint8Array, key: Uint8Array, message: Uint8Array, signature: Uint8Array) {
    if (!isStrictSignature(signature)) return false;
    this.#r.set(signature.subarray(0, 32));
    this.#s.set(signature.subarray(32));
    this.#tables.hashToFactor(this.#k, this.#r, key, message);
    return this.#tables.isSum(this.#r, this.#s, this.#baseTable!, this.#k, table);
  }
}
