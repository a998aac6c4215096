/**
 * The reference implementation of `BulkOperations`, based on the functions for single envelopes. It
 * favours simplicity over speed, and is used where the native addon is not available.
 */

import type { Crypto } from '../crypto-interface.ts';
import {
  computeEnvelopeId,
  parseEnvelope,
  parseHeaders,
  splitList,
  validateEnvelope,
} from '../envelope.ts';
import { type EnvelopeRule, validationCodes } from '../envelope-rule.ts';
import { portableSha256 } from '../portable-hashes.ts';
import { concat, equalBytes, writeVarint } from '../protobuf.ts';
import { createBlockDataReader } from './block-data-reader.ts';
import {
  type BulkOperations,
  blockDataBytesMax,
  type Columns,
  type EncodedBatch,
  type EnvelopeIdTable,
  type Scanner,
} from './bulk.ts';

type Sha256 = Crypto['sha256'];

/**
 * Creates the implementation with the given hash function, which takes most of the time in a
 * browser.
 */
export function makeReferenceBulk(sha256: Sha256): BulkOperations {
  return {
    name: 'reference',
    scanner: (rule) => scanner(sha256, rule),
    envelopeIdTable: (capacity) => new ReferenceEnvelopeIdTable(capacity),
    sha256,
    ...createBlockDataReader(sha256),

    gather(bytes, offsets, lengths, into) {
      if (offsets.length !== lengths.length)
        throw new RangeError('one length for each offset expected');
      let at = 0;
      for (const [row, offset] of offsets.entries()) {
        const end = offset + lengths[row]!;
        if (end > bytes.length) throw new RangeError('a part is outside of the bytes');
        into.set(bytes.subarray(offset, end), at);
        at += end - offset;
      }
      return at;
    },

    assemble(batches, seen, block, allocate) {
      const memory = allocate(blockDataBytesMax(batches));
      if (!batches.every(isConsistent)) {
        throw new RangeError('the lengths in a batch are inconsistent');
      }
      if (memory.length < blockDataBytesMax(batches)) {
        throw new RangeError('`allocate` returned less memory than requested');
      }
      const kept: Uint8Array[] = [];
      const envelopeIds: Uint8Array[] = [];
      for (const batch of batches) {
        for (const [row, envelope] of splitBatch(batch.lengths, batch.envelopes)!.entries()) {
          const envelopeId = envelopeIdAt(batch.envelopeIds, row);
          try {
            if (seen.add(envelopeId, 0, 1, block >>> 0, kept.length) === 0) continue;
          } catch (error) {
            for (const added of envelopeIds) seen.remove(added, 0, 1);
            throw error;
          }
          kept.push(envelope);
          envelopeIds.push(envelopeId);
        }
      }
      let at = 0;
      for (const envelope of kept) {
        memory[at++] = 0x0a; // common.BlockData.data
        at = writeVarint(memory, at, envelope.length);
        memory.set(envelope, at);
        at += envelope.length;
      }
      return {
        count: kept.length,
        data: memory.subarray(0, at),
        dataHash: sha256(concat(kept)),
        envelopeIds: concat(envelopeIds),
      };
    },
  };
}

export const referenceBulk = makeReferenceBulk(portableSha256);

function scanner(sha256: Sha256, rule: EnvelopeRule): Scanner {
  /** Fills one row for each item; −1 if `items` is undefined, or there are more than `rowsMax`. */
  function scan(
    buffer: Uint8Array,
    items: readonly Uint8Array[] | undefined,
    into: Columns,
  ): number {
    if (items === undefined || items.length > into.rowsMax) return -1;
    const offsetOf = (view: Uint8Array | undefined) =>
      view ? view.byteOffset - buffer.byteOffset : 0;
    for (const [row, item] of items.entries()) {
      const code = validateEnvelope(item, rule);
      const envelope = code === validationCodes.valid ? parseEnvelope(item) : undefined;
      into.code[row] = code;
      into.offset[row] = offsetOf(item);
      into.length[row] = item.length;
      into.envelopeId.fill(0, 32 * row, 32 * row + 32);
      if (envelope && into.envelopeId.length > 0)
        into.envelopeId.set(computeEnvelopeId(sha256, item), 32 * row);
      into.writer[row] = envelope ? writerIndex(rule, envelope.payload) : -1;
      into.payloadOffset[row] = offsetOf(envelope?.payload);
      into.payloadLength[row] = envelope?.payload.length ?? 0;
      into.signatureOffset[row] = offsetOf(envelope?.signature);
      into.signatureLength[row] = envelope?.signature.length ?? 0;
    }
    return items.length;
  }
  return {
    scanList: (bytes, into) => scan(bytes, splitList(bytes), into),
    scanBatch: (lengths, envelopes, into) => scan(envelopes, splitBatch(lengths, envelopes), into),
  };
}

function writerIndex({ writers }: EnvelopeRule, payload: Uint8Array): number {
  if (writers === 'anyone') return -1;
  const creator = parseHeaders(payload)!.creator;
  return writers.findIndex((writer) => equalBytes(writer, creator));
}

/** Views of the envelopes; undefined if the lengths do not add up to the bytes. */
function splitBatch(lengths: Uint8Array, envelopes: Uint8Array): Uint8Array[] | undefined {
  if (lengths.length % 4 !== 0) return undefined;
  const view = new DataView(lengths.buffer, lengths.byteOffset, lengths.length);
  const items: Uint8Array[] = [];
  let at = 0;
  for (let offset = 0; offset < lengths.length; offset += 4) {
    const end = at + view.getUint32(offset, true);
    if (end > envelopes.length) return undefined;
    items.push(envelopes.subarray(at, end));
    at = end;
  }
  return at === envelopes.length ? items : undefined;
}

function isConsistent(batch: EncodedBatch): boolean {
  return (
    splitBatch(batch.lengths, batch.envelopes) !== undefined &&
    batch.envelopeIds.length === 8 * batch.lengths.length &&
    batch.envelopesHash.length === 32
  );
}

const envelopeIdAt = (envelopeIds: Uint8Array, row: number) =>
  envelopeIds.subarray(32 * row, 32 * row + 32);

type Place = { readonly high: number; readonly low: number };

/** The reference implementation of `EnvelopeIdTable`, based on Maps. */
class ReferenceEnvelopeIdTable implements EnvelopeIdTable {
  readonly capacity: number;
  /** By the first byte of an ID, because one Map has no room for the largest duplicate window. */
  readonly #maps = Array.from({ length: 16 }, () => new Map<string, Place>());

  constructor(capacity: number) {
    if (!Number.isInteger(capacity) || capacity < 1 || capacity > 2 ** 30)
      throw new RangeError('capacity must be from 1 to 2^30');
    this.capacity = capacity;
  }

  get size(): number {
    return this.#maps.reduce((sum, { size }) => sum + size, 0);
  }

  #mapOf(key: string): Map<string, Place> {
    return this.#maps[key.charCodeAt(0) % this.#maps.length]!;
  }

  has(envelopeIds: Uint8Array, from: number, count: number, found: Uint8Array): number {
    if (found.length < count) throw new RangeError('`found` is too short');
    let present = 0;
    for (const [row, key] of rowKeys(envelopeIds, from, count).entries()) {
      found[row] = this.#mapOf(key).has(key) ? 1 : 0;
      present += found[row];
    }
    return present;
  }

  find(envelopeId: Uint8Array): Place | undefined {
    if (envelopeId.length !== 32) throw new RangeError('an envelope ID has 32 bytes');
    const key = keyOf(envelopeId);
    return this.#mapOf(key).get(key);
  }

  add(envelopeIds: Uint8Array, from: number, count: number, high: number, low: number): number {
    const added = new Map<string, Place>();
    for (const [row, key] of rowKeys(envelopeIds, from, count).entries()) {
      if (!this.#mapOf(key).has(key) && !added.has(key))
        added.set(key, { high, low: (low + row) % 2 ** 32 });
    }
    if (this.size + added.size > this.capacity)
      throw new RangeError('the envelope ID table is full');
    for (const [key, place] of added) this.#mapOf(key).set(key, place);
    return added.size;
  }

  remove(envelopeIds: Uint8Array, from: number, count: number): void {
    for (const key of rowKeys(envelopeIds, from, count)) this.#mapOf(key).delete(key);
  }
}

function rowKeys(envelopeIds: Uint8Array, from: number, count: number): string[] {
  if (!(from >= 0 && count >= 0 && 32 * (from + count) <= envelopeIds.length)) {
    throw new RangeError('the rows are outside the envelope IDs');
  }
  return Array.from({ length: count }, (_, row) => keyOf(envelopeIdAt(envelopeIds, from + row)));
}

/** One character per byte: the shortest string that represents all 32 bytes exactly. */
function keyOf(envelopeId: Uint8Array): string {
  return String.fromCharCode(...envelopeId);
}
