/**
 * Verifies Ed25519 signatures with tables of the multiples of their keys, by the rules of `strict-ed25519.ts`.
 *
 * A key gets a *small* table after a few signatures, with which one takes a third of libsodium's time. Those that sign most,
 * such as the keys of consenters, get a *large* one, which halves that again. Without tables, a lone transaction in the
 * default network takes 1.23 times as long.
 *
 * libsodium has the last word on each signature that a table rejects, because a rejection can get a peer banned.
 */
import { type Arithmetic, arithmetics, type Ed25519Tables } from '../../native/crypto.ts';
import type { CertificateKey, PublicKey, VerificationKey } from '../crypto-interface.ts';
import { ed25519Key } from './certificate-key.ts';
import { KeyTables, type KeyTablesOptions, type KeyUse } from './key-tables.ts';
import { isStrictPoint, isStrictSignature } from './strict-ed25519.ts';

/** −B, from RFC 8032. */
const negatedBasePoint = new Uint8Array(32).fill(0x66).fill(0x58, 0, 1).fill(0xe6, 31);

/**
 * Making a large table takes as much time as it saves in 300 signatures. The slots suffice for the consenters of the largest
 * channel, and some clients.
 */
const defaultOptions: KeyTablesOptions = { slots: 96, usesMin: 300, periodUses: 65_536 };
/** Making a small table takes as long as one signature without it. It lives as long as its key. */
const smallTableUsesMin = 3;
/** Keeps the arguments of one call far below the size of the stack. */
const rowsMax = 1024;

type OwnKey = {
  readonly use: KeyUse;
  readonly plainKey: PublicKey;
  /** False if the key is not a point. */
  smallTable?: Uint8Array | false;
};

export class Ed25519TableKeys {
  readonly #tables: Ed25519Tables;
  readonly #arithmetic: number;
  readonly #keyTables: KeyTables;
  /** The large tables, by slot. */
  readonly #slots: (Uint8Array | false)[] = [];
  #baseTable: Uint8Array | undefined;
  readonly #ownKeys = new WeakMap<VerificationKey, OwnKey>();
  /** A new array would allocate memory outside V8's heap in each call. */
  readonly #verdicts = new Uint8Array(rowsMax);

  constructor(tables: Ed25519Tables, arithmetic: Arithmetic, options = defaultOptions) {
    this.#tables = tables;
    this.#arithmetic = arithmetics.indexOf(arithmetic);
    const make = (slot: number, publicKey: Uint8Array): boolean => {
      this.#slots[slot] = this.#makeTable(tables.largeBytes, publicKey);
      return true;
    };
    this.#keyTables = new KeyTables({ make, isReady: () => true }, options);
  }

  /** The key with these 32 bytes. `plainKey` is the same key without a table. */
  key(bytes: Uint8Array, plainKey: PublicKey): CertificateKey {
    if (!isStrictPoint(bytes)) return ed25519Key(plainKey);
    const own = { use: this.#keyTables.useOf(bytes), plainKey };
    const verify = (message: Uint8Array, signature: Uint8Array): boolean => {
      const table = this.#findTable(own, signature);
      const isValid = table && this.#verify([table, message, signature])[0] === 1;
      return isValid || plainKey.verify(message, signature);
    };
    const key = ed25519Key({ verify });
    this.#ownKeys.set(key, own);
    return key;
  }

  /** For each signature 1 if it is valid, else 0. Keys may be of any kind. */
  verifyAll(
    keys: readonly VerificationKey[],
    messages: readonly Uint8Array[],
    signatures: readonly Uint8Array[],
  ): Uint8Array {
    const validity = new Uint8Array(keys.length);
    for (let next = 0; next < keys.length;) {
      const rows: number[] = [];
      const parts: Uint8Array[] = [];
      for (; next < keys.length && rows.length < rowsMax; next++) {
        const own = this.#ownKeys.get(keys[next]!);
        const table = own && this.#findTable(own, signatures[next]!);
        if (!table) continue;
        rows.push(next);
        parts.push(table, messages[next]!, signatures[next]!);
      }
      if (rows.length === 0) break;
      const verdicts = this.#verify(parts);
      for (let index = 0; index < rows.length; index++) validity[rows[index]!] = verdicts[index]!;
    }
    for (let row = validity.indexOf(0); row >= 0; row = validity.indexOf(0, row + 1)) {
      const plainKey = this.#ownKeys.get(keys[row]!)?.plainKey ?? keys[row]!;
      if (plainKey.verify(messages[row]!, signatures[row]!)) validity[row] = 1;
    }
    return validity;
  }

  #verify(parts: readonly Uint8Array[]): Uint8Array {
    this.#baseTable ??= this.#makeTable(this.#tables.largeBytes, negatedBasePoint) as Uint8Array;
    this.#tables.verify(this.#arithmetic, this.#baseTable, this.#verdicts, ...parts);
    return this.#verdicts;
  }

  #makeTable(bytes: number, key: Uint8Array): Uint8Array | false {
    const table = new Uint8Array(bytes);
    return this.#tables.fill(table, key) && table;
  }

  /** Counts a use of the key. False if it has no table, or the signature breaks a rule that needs none. */
  #findTable(key: OwnKey, signature: Uint8Array): Uint8Array | false {
    const { use } = key;
    const slot = this.#keyTables.slotOf(use);
    if (slot < 0) this.#keyTables.makeNext();
    if (!isStrictSignature(signature)) return false;
    if (slot >= 0) return this.#slots[slot]!;
    if (use.uses >= smallTableUsesMin)
      key.smallTable ??= this.#makeTable(this.#tables.smallBytes, use.publicKey);
    return key.smallTable ?? false;
  }
}
