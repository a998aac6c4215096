/**
 * Verifies signatures of P-256 keys that sign often with tables of their multiples, in a quarter of
 * the time of `node:crypto`, which verifies all others. Verdicts are the same.
 */

import type { P256Tables } from '../../native/crypto.ts';
import type { CertificateKey, Crypto, VerificationKey } from '../crypto-interface.ts';
import { defaultKeyTables, KeyTables, type KeyTablesOptions, type KeyUse } from './key-tables.ts';
import { parseLowSignature } from './strict-ecdsa.ts';

/** Signatures that are verified together. More would gain nothing. */
const rowsMax = 64;

export class P256Verifier {
  readonly #sha256: Crypto['sha256'];
  readonly #tables: P256Tables;
  readonly #keyTables: KeyTables;
  readonly #ownKeys = new WeakMap<VerificationKey, { use: KeyUse; plainKey: CertificateKey }>();
  readonly #slots = new Uint32Array(rowsMax);
  readonly #digests = new Uint8Array(32 * rowsMax);
  readonly #signatures = new Uint8Array(64 * rowsMax);
  readonly #validity = new Uint8Array(rowsMax);

  constructor(
    sha256: Crypto['sha256'],
    createTables: (slots: number) => P256Tables,
    options: KeyTablesOptions = defaultKeyTables,
  ) {
    this.#sha256 = sha256;
    this.#tables = createTables(options.slots);
    this.#keyTables = new KeyTables(this.#tables, options);
  }

  /** `plainKey`: the same key (04 ‖ x ‖ y) of `node:crypto`. */
  key(publicKey: Uint8Array, plainKey: CertificateKey): CertificateKey {
    const key: CertificateKey = {
      ...plainKey,
      verify: (message, signature) => this.verifyAll([key], [message], [signature])[0] === 1,
    };
    this.#ownKeys.set(key, { use: this.#keyTables.useOf(publicKey), plainKey });
    return key;
  }

  /** For each signature 1 if it is valid, else 0. Keys may be of any kind. */
  verifyAll(
    keys: readonly VerificationKey[],
    messages: readonly Uint8Array[],
    signatures: readonly Uint8Array[],
  ): Uint8Array {
    const validity = new Uint8Array(keys.length);
    let rows: number[] = [];
    const finish = (): void => {
      const isDecided = this.#tables.verify(
        rows.length,
        this.#slots,
        this.#digests,
        this.#signatures,
        this.#validity,
      );
      for (const [index, row] of rows.entries()) {
        validity[row] = isDecided
          ? (this.#validity[index] as number)
          : this.#verifyWithoutTable(keys[row]!, messages[row]!, signatures[row]!);
      }
      rows = [];
    };
    for (const [row, key] of keys.entries()) {
      const [message, signature] = [messages[row]!, signatures[row]!];
      const own = this.#ownKeys.get(key);
      const slot = own ? this.#keyTables.slotOf(own.use) : -1;
      if (slot < 0) {
        validity[row] = this.#verifyWithoutTable(key, message, signature);
        continue;
      }
      const compact = parseLowSignature('p256', signature);
      if (compact === undefined) continue;
      this.#slots[rows.length] = slot;
      this.#digests.set(this.#sha256(message), 32 * rows.length);
      this.#signatures.set(compact, 64 * rows.length);
      if (rows.push(row) === rowsMax) finish();
    }
    if (rows.length > 0) finish();
    this.#keyTables.makeNext();
    return validity;
  }

  #verifyWithoutTable(key: VerificationKey, message: Uint8Array, signature: Uint8Array): 0 | 1 {
    const plainKey = this.#ownKeys.get(key)?.plainKey ?? key;
    return plainKey.verify(message, signature) ? 1 : 0;
  }
}
