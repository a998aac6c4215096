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

/**
 * Tables of the multiples of points on Ed25519's curve. Points are encoded as in RFC 8032; factors
 * have 32 bytes, little-endian, and are below 2^255. Other arguments cause a RangeError.
 */
export interface Ed25519Tables {
  readonly tableBytes: number;
  /** Fills a new array of `tableBytes`. False unless `point` is the canonical encoding of a point. */
  fill(table: Uint8Array, point: Uint8Array): boolean;
  /**
   * Checks up to 32 equations of 96 bytes, sum ‖ a ‖ b, one for each table in `qs`. Bit i of the result is
   * set if the i-th sum is the canonical encoding of a·P + b·Q. They share one inversion, which is a quarter
   * of the work for a single one, and the result of each is the same as alone.
   */
  checkSums(equations: Uint8Array, p: Uint8Array, ...qs: readonly Uint8Array[]): number;
  /** Writes SHA-512 of the concatenated parts, modulo the order of the base point. */
  hashToFactor(factor: Uint8Array, ...parts: readonly Uint8Array[]): void;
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
