/**
 * The native implementation of `BulkOperations`. This file adapts the calls of the addon, which is
 * compiled from `native/bulk/`; the addon validates all arguments itself.
 */

import { attempt } from '../../base/attempt.ts';
import { loadAddon } from '../../native/addon.ts';
import { allocateBytes } from '../allocate-bytes.ts';
import type { EnvelopeRule } from '../envelope-rule.ts';
import {
  type BulkOperations,
  blockDataBytesMax,
  type Columns,
  type EnvelopeIdTable,
  type Scanner,
} from './bulk.ts';

type NativeScanner = {
  addWriter(writer: Uint8Array): void;
  scanList(list: Uint8Array, ...columns: ColumnArguments): number;
  scanBatch(lengths: Uint8Array, envelopes: Uint8Array, ...columns: ColumnArguments): number;
};

type NativeTable = EnvelopeIdTable & {
  /** `parts` has the four fields of each batch, one batch after another. */
  assemble(
    block: number,
    data: Uint8Array,
    envelopeIds: Uint8Array,
    dataHash: Uint8Array,
    sizes: Uint32Array,
    ...parts: readonly Uint8Array[]
  ): void;
};

/**
 * Loops of the store and the journal. Their callers have a reference implementation of each:
 * `store/index-operations.ts`, `block-creators.ts` and `orderer/journal/group.ts`.
 */
export type NativeStorage = {
  writeEntries(
    envelopeIds: Uint8Array,
    stride: number,
    blockOffset: number,
    entries: Uint32Array,
  ): void;
  sortEntries(entries: Uint32Array): void;
  addToFilter(filter: Uint32Array, entries: Uint32Array): void;
  mergeEntries(
    into: Uint32Array,
    filter: Uint32Array,
    shifts: Uint32Array,
    ...parts: readonly Uint32Array[]
  ): void;
  searchFilters(
    envelopeIds: Uint8Array,
    maybe: Uint8Array,
    ...filters: readonly Uint32Array[]
  ): void;
  /** See `findCreators` in `native/bulk/block_data.h`. */
  findCreators(data: Uint8Array, words: Uint32Array): boolean;
  copyIntoSectors(
    bytes: Uint8Array,
    sectors: Uint8Array,
    offset: number,
    sectorBytes: number,
    stampBytes: number,
  ): number;
};

type Addon = {
  readonly storage: NativeStorage;
  readonly Scanner: new (
    channel: Uint8Array,
    envelopeBytesMax: number,
    anyone: 0 | 1,
  ) => NativeScanner;
  readonly EnvelopeIdTable: new (capacity: number) => NativeTable;
  readonly gather: BulkOperations['gather'];
  sha256(digest: Uint8Array, ...parts: readonly Uint8Array[]): void;
  dataHash(data: Uint8Array, digest: Uint8Array): boolean;
  /** −1 if the data is not common.BlockData. */
  envelopeCount(data: Uint8Array): number;
  envelopeIds(data: Uint8Array, into: Uint8Array): boolean;
};

/** A new short array is slow to pass to an addon (`allocate-bytes.ts`). */
const lastDigest = new Uint8Array(32);

/** Loads the native implementation. Returns the reason as a string if that fails. */
export function nativeBulk(): BulkOperations | string {
  let addon: Addon;
  try {
    addon = loadAddon() as Addon;
  } catch (error) {
    return `the native addon cannot be loaded: ${(error as Error).message}`;
  }
  return {
    name: 'native',
    scanner: (rule) => scanner(addon, rule),
    envelopeIdTable: (capacity) => new addon.EnvelopeIdTable(capacity),
    gather: addon.gather,

    assemble(batches, seen, block, allocate) {
      if (!(seen instanceof addon.EnvelopeIdTable)) {
        throw new TypeError('`seen` must be an envelope ID table of the same implementation');
      }
      const memory = allocate(blockDataBytesMax(batches));
      const rowsMax = batches.reduce((sum, batch) => sum + batch.lengths.length / 4, 0);
      const envelopeIds = allocateBytes(32 * rowsMax);
      const dataHash = allocateBytes(32);
      const parts: Uint8Array[] = [];
      for (const batch of batches)
        parts.push(batch.lengths, batch.envelopes, batch.envelopeIds, batch.envelopesHash);
      const sizes = new Uint32Array(2);
      seen.assemble(block >>> 0, memory, envelopeIds, dataHash, sizes, ...parts);
      const [count = 0, dataBytes = 0] = sizes;
      return {
        count,
        data: memory.subarray(0, dataBytes),
        dataHash,
        envelopeIds: envelopeIds.subarray(0, 32 * count),
      };
    },

    sha256(...parts) {
      addon.sha256(lastDigest, ...parts);
      return lastDigest.slice();
    },

    dataHash(data) {
      const digest = new Uint8Array(32);
      return addon.dataHash(data, digest) ? digest : undefined;
    },

    envelopeIds(data) {
      const count = addon.envelopeCount(data);
      if (count < 0) return undefined;
      const envelopeIds = new Uint8Array(32 * count);
      return addon.envelopeIds(data, envelopeIds) ? envelopeIds : undefined;
    },
  };
}

/** Undefined if the addon cannot be loaded. */
export function nativeStorage(): NativeStorage | undefined {
  return attempt(() => (loadAddon() as Addon).storage);
}

function scanner(addon: Addon, rule: EnvelopeRule): Scanner {
  const nativeScanner = new addon.Scanner(
    new TextEncoder().encode(rule.channel),
    Math.min(rule.envelopeBytesMax, 0xffffffff),
    rule.writers === 'anyone' ? 1 : 0,
  );
  if (rule.writers !== 'anyone') for (const writer of rule.writers) nativeScanner.addWriter(writer);
  return {
    scanList: (bytes, into) => nativeScanner.scanList(bytes, ...columnArguments(into)),
    scanBatch: (lengths, envelopes, into) =>
      nativeScanner.scanBatch(lengths, envelopes, ...columnArguments(into)),
  };
}

type ColumnArguments = ReturnType<typeof columnArguments>;

/** The columns in the order in which the addon reads its arguments. */
function columnArguments(columns: Columns) {
  return [
    columns.rowsMax,
    columns.code,
    columns.offset,
    columns.length,
    columns.envelopeId,
    columns.writer,
    columns.payloadOffset,
    columns.payloadLength,
    columns.signatureOffset,
    columns.signatureLength,
  ] as const;
}
