/**
 * Verifies signatures of Ed25519 keys that sign often, such as those of consenters. With tables of the
 * multiples of the key and of the base point, a signature takes less than half of libsodium's time.
 * Without them, a lone transaction in the default network takes 1.23 times as long. The rules are those of `strict-ed25519.ts`.
 */
import type { Ed25519Tables } from '../../native/crypto.ts';
import type { CertificateKey, PublicKey, VerificationKey } from '../crypto-interface.ts';
import { ed25519Key } from './certificate-key.ts';
import { KeyTables, type KeyTablesOptions, type KeyUse } from './key-tables.ts';
import { isStrictPoint, isStrictSignature } from './strict-ed25519.ts';

/** B, from RFC 8032. */
const basePoint = new Uint8Array(32).fill(0x66).fill(0x58, 0, 1);
/**
 * A table has 500 KB, and making one takes as much time as it saves in 40 signatures. The slots suffice for
 * the consenters of the largest channel, and some clients.
 */
const defaultOptions: KeyTablesOptions = { slots: 96, usesMin: 40, periodUses: 65_536 };
/** Limit of `checkSums`. */
const equationsMax = 32;
const equationBytes = 96;

export class Ed25519TableKeys {
  readonly #tables: Ed25519Tables;
  readonly #keyTables: KeyTables;
  /** The tables of the negated keys, by slot. Undefined for a key that is not a point. */
  readonly #slots: (Uint8Array | undefined)[] = [];
  #baseTable: Uint8Array | undefined;
  readonly #ownKeys = new WeakMap<VerificationKey, { use: KeyUse; plainKey: PublicKey }>();
  /** Arguments of the addon. New arrays would each allocate memory outside V8's heap. */
  readonly #equations = new Uint8Array(equationsMax * equationBytes);
  readonly #views = Array.from({ length: equationsMax }, (_, index) => {
    const equation = this.#equations.subarray(index * equationBytes);
    return { equation, r: equation.subarray(0, 32), k: equation.subarray(64, 96) };
  });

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
  key(bytes: Uint8Array, plainKey: PublicKey): CertificateKey {
    if (!isStrictPoint(bytes)) return ed25519Key(plainKey);
    const use = this.#keyTables.useOf(bytes);
    const verify = (message: Uint8Array, signature: Uint8Array): boolean => {
      const table = this.#setEquation(0, use, message, signature);
      if (table && this.#tables.checkSums(this.#equations, this.#baseTable!, table) === 1)
        return true;
      return plainKey.verify(message, signature);
    };
    const key = ed25519Key({ algorithm: 'ed25519', verify });
    this.#ownKeys.set(key, { use, plainKey });
    return key;
  }

  /** For each signature 1 if it is valid, else 0. Keys may be of any kind. */
  verifyAll(
    keys: readonly VerificationKey[],
    messages: readonly Uint8Array[],
    signatures: readonly Uint8Array[],
  ): Uint8Array {
    const validity = new Uint8Array(keys.length);
    for (let next = 0; next < keys.length; ) {
      const rows: number[] = [];
      const tables: Uint8Array[] = [];
      for (; next < keys.length && rows.length < equationsMax; next++) {
        const use = this.#ownKeys.get(keys[next]!)?.use;
        const table =
          use && this.#setEquation(rows.length, use, messages[next]!, signatures[next]!);
        if (table === undefined) continue;
        rows.push(next);
        tables.push(table);
      }
      if (rows.length === 0) break;
      const holding = this.#tables.checkSums(this.#equations, this.#baseTable!, ...tables);
      for (const [index, row] of rows.entries()) validity[row] = (holding >>> index) & 1;
    }
    for (const [row, key] of keys.entries()) {
      if (validity[row] === 1) continue;
      const plainKey = this.#ownKeys.get(key)?.plainKey ?? key;
      if (plainKey.verify(messages[row]!, signatures[row]!)) validity[row] = 1;
    }
    return validity;
  }

  #makeTable(point: Uint8Array): Uint8Array | undefined {
    const table = new Uint8Array(this.#tables.tableBytes);
    return this.#tables.fill(table, point) ? table : undefined;
  }

  /**
   * Writes R = S·B + k·(−A), where k = SHA-512(R ‖ A ‖ message) modulo L, and returns the table of −A.
   * Undefined if the key has none yet, or the signature breaks another rule.
   */
  #setEquation(index: number, use: KeyUse, message: Uint8Array, signature: Uint8Array) {
    const slot = this.#keyTables.slotOf(use);
    if (slot < 0) this.#keyTables.makeNext();
    if (slot < 0 || !isStrictSignature(signature)) return undefined;
    const { equation, r, k } = this.#views[index]!;
    equation.set(signature);
    this.#tables.hashToFactor(k, r, use.publicKey, message);
    return this.#slots[slot];
  }
}
