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
  type Scanner,
} from './bulk.ts';
import { ReferenceEnvelopeIdTable } from './reference-envelope-id-table.ts';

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
    gather,
    sha256,
    ...createBlockDataReader(sha256),
    assemble: (...args) => assemble(sha256, ...args),
  };
}

export const referenceBulk = makeReferenceBulk(portableSha256);

function gather(...[bytes, offsets, lengths, into]: Parameters<BulkOperations['gather']>): number {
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
}

function assemble(
  sha256: Sha256,
  ...[batches, seen, block, allocate]: Parameters<BulkOperations['assemble']>
): ReturnType<BulkOperations['assemble']> {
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
    for (const [row, envelope] of envelopesOf(batch).entries()) {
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
}

function scanner(sha256: Sha256, rule: EnvelopeRule): Scanner {
  /** Fills one row for each item; −1 if `items` is undefined, or there are more than `rowsMax`. */
  function scan(
    buffer: Uint8Array,
    items: readonly Uint8Array[] | undefined,
    into: Columns,
  ): number {
    if (items === undefined || items.length > into.rowsMax) return -1;
    for (const [row, item] of items.entries()) fillRow(sha256, rule, buffer, item, row, into);
    return items.length;
  }
  return {
    scanList: (bytes, into) => scan(bytes, splitList(bytes), into),
    scanBatch: (lengths, envelopes, into) => scan(envelopes, splitBatch(lengths, envelopes), into),
  };
}

function fillRow(
  sha256: Sha256,
  rule: EnvelopeRule,
  buffer: Uint8Array,
  item: Uint8Array,
  row: number,
  into: Columns,
) {
  const code = validateEnvelope(item, rule);
  const envelope = code === validationCodes.valid ? parseEnvelope(item) : undefined;
  const offsetOf = (view: Uint8Array | undefined) =>
    view ? view.byteOffset - buffer.byteOffset : 0;
  into.code[row] = code;
  into.offset[row] = offsetOf(item);
  into.length[row] = item.length;
  into.envelopeId.set(envelope ? computeEnvelopeId(sha256, item) : new Uint8Array(32), 32 * row);
  into.writer[row] = envelope ? writerIndex(rule, envelope.payload) : -1;
  into.payloadOffset[row] = offsetOf(envelope?.payload);
  into.payloadLength[row] = envelope?.payload.length ?? 0;
  into.signatureOffset[row] = offsetOf(envelope?.signature);
  into.signatureLength[row] = envelope?.signature.length ?? 0;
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

function envelopesOf(batch: EncodedBatch): Uint8Array[] {
  return splitBatch(batch.lengths, batch.envelopes) ?? [];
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
