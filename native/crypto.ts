/** The addon's tables for verifying signatures (`crypto/`). */
import { tryLoadAddon } from './addon.ts';

/**
 * Multiples of P-256 keys in numbered slots, with which signatures are verified in a quarter of the
 * time.
 */
export interface P256Tables {
  /**
   * Starts to make the table of a key (04 ‖ x ‖ y) in another thread; it takes the place of the one
   * in the slot at once. Returns false, and changes nothing, while another table is being made.
   */
  make(slot: number, publicKey: Uint8Array): boolean;
  /** True if the slot has a complete table. Stays false if the key is invalid. */
  isReady(slot: number): boolean;
  /**
   * For each of `count` signatures (r ‖ s, 64 bytes a row), sets `validity` to 1 if it is a valid one
   * of the digest (32 bytes a row) by the key in the slot, else to 0. Accepts a high s. Returns false
   * if there was no memory, and nothing is decided. Throws a RangeError if a slot has no table.
   */
  verify(
    count: number,
    slots: Uint32Array,
    digests: Uint8Array,
    signatures: Uint8Array,
    validity: Uint8Array,
  ): boolean;
}

/** How Ed25519 is computed: for one signature at a time, or for several in the lanes of a vector. `plain` serves tests. */
export const arithmetics = ['scalar', 'plain', 'avx2', 'ifma'] as const;
export type Arithmetic = (typeof arithmetics)[number];

/** Verifies Ed25519 signatures with tables of the multiples of their keys. Invalid arguments cause a RangeError. */
export interface Ed25519Tables {
  /** The two sizes of tables. */
  readonly largeBytes: number;
  readonly smallBytes: number;
  /** Of this processor, as an index of `arithmetics`. It has all before that one, and `plain`. */
  readonly fastestArithmetic: number;
  /** Fills a new array of one of those sizes. False unless `key` is the canonical encoding of a point. */
  fill(table: Uint8Array, key: Uint8Array): boolean;
  /**
   * `rows` has table, message and signature for each verdict, which is set to 1 if rule 4 of `strict-ed25519.ts` holds,
   * else to 0. `base` is the large table of the negated base point.
   */
  verify(
    arithmetic: number,
    base: Uint8Array,
    verdicts: Uint8Array,
    ...rows: readonly Uint8Array[]
  ): void;
}

type Addon = {
  readonly P256Tables?: new (slots: number) => P256Tables;
  readonly ed25519Tables?: Ed25519Tables;
};

const addon = tryLoadAddon() as Addon | undefined;
const P256TablesClass = addon?.P256Tables;

/** Undefined without the addon, and if Node does not export the functions of OpenSSL that it needs. */
export const createP256Tables: ((slots: number) => P256Tables) | undefined =
  P256TablesClass && ((slots) => new P256TablesClass(slots));

/** Undefined without the addon, and on processors of 32 bits. */
export const ed25519Tables: Ed25519Tables | undefined = addon?.ed25519Tables;

/** The fastest arithmetic of this processor, unless `VERBATIM_LANES=false`. */
export const ed25519Arithmetic: Arithmetic =
  process.env['VERBATIM_LANES'] === 'false'
    ? 'scalar'
    : arithmetics[ed25519Tables?.fastestArithmetic ?? 0]!;
