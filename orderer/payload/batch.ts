/**
 * Encodes and parses batches, and computes their digests and IDs (protocol.md §3, §16).
 *
 *   head      epoch 32 · origin u32 · incarnation u32 · number u64 · configSequence u64 · count u32
 *   lengths   u32 × count
 *   trailer   80 bytes: length u16 · the origin's signature over the batch ID, or none · zeros
 *   envelopes back to back, without separators, as a block's data hash covers them
 *
 * The epoch names the config, so `configSequence` adds nothing to it. With the channel setting `strictBlocks`, that
 * field holds the `searchedHeight` of the batch instead.
 *
 * digest = SHA-256(SHA-256(envelopes) ‖ SHA-256(head ‖ lengths)). The origin's signature lets other
 * replicas forward the batch. It stands before the envelopes and outside the digest, so that the
 * second part of a payload record is exactly the envelopes. The hash of that part is then the data
 * hash of a block that consists of this batch. The cost is one more hash, of head and lengths.
 */

import { strict as assert } from 'node:assert';
import { allocateBytes, copyBytes } from '../../ledger/allocate-bytes.ts';
import type { BulkOperations } from '../../ledger/bulk/bulk.ts';
import { hasBytesAt } from '../../ledger/protobuf.ts';
import type { BatchNumber, Digest, Reference } from '../consensus/types.ts';
import { ByteWriter, readU32, readU64, writeU32, writeU64 } from '../encoding/bytes.ts';
import { readDigest } from '../encoding/hex.ts';

/** The admitted envelopes of a batch that is not sealed yet, concatenated. */
export type UnsealedBatch = {
  readonly count: number;
  /** From the `BufferPool`. It has at least `envelopesOffset(count)` bytes before `envelopes`. */
  readonly buffer: Uint8Array;
  /** A part of `buffer`. */
  readonly envelopes: Uint8Array;
  /** At least `count` lengths. */
  readonly lengths: Uint32Array;
  /** Envelope IDs, 32 bytes each. */
  readonly envelopeIds: Uint8Array;
  /** True if the only envelope is a config. */
  readonly isConfig?: boolean;
};

/**
 * A sealed batch of envelopes. All parts are views of one buffer: head ‖ lengths ‖ signature of the
 * origin ‖ envelopes.
 */
export type Batch = {
  readonly reference: Reference;
  /** The whole batch, as it is sent and journalled. */
  readonly bytes: Uint8Array;
  /** Length of part 1 of the payload record. The envelopes follow. */
  readonly split: number;
  /** u32 little-endian per envelope. */
  readonly lengths: Uint8Array;
  readonly envelopes: Uint8Array;
  /** SHA-256 of the envelopes. */
  readonly envelopesHash: Uint8Array;
  /** Envelope IDs, 32 bytes each. */
  readonly envelopeIds: Uint8Array;
  /** With `strictBlocks`: its origin has found none of the envelopes in the blocks below this height. */
  readonly searchedHeight: number;
  /** True if the batch consists of one config envelope. */
  readonly isConfig: boolean;
  /** The buffer to release to the `BufferPool`. */
  readonly buffer: Uint8Array;
};

const headerBytes = 60;
const trailerBytes = 80;
const signatureBytesMax = trailerBytes - 2;

/** Offset of the envelopes in a batch that has `count` of them. */
export function envelopesOffset(count: number): number {
  return headerBytes + 4 * count + trailerBytes;
}

/**
 * The bytes that an origin signs. No other replica can create a batch in its name, and the origin
 * cannot deny one.
 */
export function encodeBatchId(epoch: Uint8Array, reference: Reference): Uint8Array {
  return new ByteWriter(96)
    .text('verbatim/batch/1')
    .raw(epoch)
    .u32(reference.origin)
    .u32(reference.incarnation)
    .u64(reference.number)
    .digest(reference.digest)
    .finish();
}

function batchDigest(bulk: BulkOperations, envelopesHash: Uint8Array, head: Uint8Array): Digest {
  return readDigest(bulk.sha256(envelopesHash, bulk.sha256(head)), 0);
}

export type BatchHeader = BatchNumber & { readonly configSequence: number };

/** Writes the head before the envelopes, which makes them a batch, and computes its digest. Its signature is empty. */
export function encodeBatch(
  bulk: BulkOperations,
  epoch: Uint8Array,
  header: BatchHeader,
  unsealed: UnsealedBatch,
): Batch {
  const { count, buffer, lengths, envelopes } = unsealed;
  const split = envelopesOffset(count);
  const start = envelopes.byteOffset - buffer.byteOffset - split;
  assert(start >= 0, 'there is room for the head of the batch');
  const bytes = buffer.subarray(start, start + split + envelopes.length);
  bytes.set(epoch);
  writeU32(bytes, 32, header.origin);
  writeU32(bytes, 36, header.incarnation);
  writeU64(bytes, 40, header.number);
  writeU64(bytes, 48, header.configSequence);
  writeU32(bytes, 56, count);
  // Typed arrays are little-endian on all supported processors.
  bytes.set(new Uint8Array(lengths.buffer, lengths.byteOffset, 4 * count), headerBytes);
  const envelopeIds = copyBytes(unsealed.envelopeIds.subarray(0, 32 * count));
  const trailerOffset = split - trailerBytes;
  bytes.fill(0, trailerOffset, split);
  const envelopesHash = copyBytes(bulk.sha256(envelopes));
  const digest = batchDigest(bulk, envelopesHash, bytes.subarray(0, trailerOffset));
  const { origin, incarnation, number } = header;
  return {
    reference: { origin, incarnation, number, digest, count, bytes: envelopes.length },
    bytes,
    split,
    lengths: bytes.subarray(headerBytes, trailerOffset),
    envelopes,
    envelopesHash,
    envelopeIds,
    searchedHeight: header.configSequence,
    isConfig: unsealed.isConfig === true,
    buffer,
  };
}

type BatchBytes = Pick<Batch, 'bytes' | 'split'>;

export function writeSignature({ bytes, split }: BatchBytes, signature: Uint8Array): void {
  bytes[split - trailerBytes] = signature.length;
  bytes.set(signature, split - trailerBytes + 2);
}

/** The origin's signature over the batch ID, not copied. */
export function signatureOf({ bytes, split }: BatchBytes): Uint8Array {
  const start = split - trailerBytes + 2;
  return bytes.subarray(start, start + signatureLength(bytes, split));
}

function signatureLength(bytes: Uint8Array, split: number): number {
  const offset = split - trailerBytes;
  return bytes[offset]! + 256 * bytes[offset + 1]!;
}

/** A received batch, not copied. The format of its head is valid; the envelopes have not been scanned. */
export type ReceivedBatch = Pick<Batch, 'reference' | 'bytes' | 'split' | 'envelopesHash'> & {
  readonly configSequence: number;
};

/**
 * Parses the head of a received batch and computes its digest. Undefined if the batch belongs to
 * another epoch, or a number in it is impossible or above a limit. `envelopesHash`: SHA-256 of the
 * envelopes, if known; the payload lane computes it.
 */
export function readBatch(
  bulk: BulkOperations,
  epoch: Uint8Array,
  bytes: Uint8Array,
  limits: {
    readonly n: number;
    readonly batchEnvelopesMax: number;
    readonly batchBytesMax: number;
  },
  envelopesHash?: Uint8Array,
): ReceivedBatch | undefined {
  if (bytes.length < envelopesOffset(1)) return undefined;
  if (!hasBytesAt(bytes, 0, epoch)) return undefined;
  const origin = readU32(bytes, 32);
  const incarnation = readU32(bytes, 36);
  const number = readU64(bytes, 40);
  const configSequence = readU64(bytes, 48);
  const count = readU32(bytes, 56);
  if (origin >= limits.n || number < 1 || configSequence < 0) return undefined;
  if (count < 1 || count > limits.batchEnvelopesMax) return undefined;
  const split = envelopesOffset(count);
  const envelopeBytes = bytes.length - split;
  if (envelopeBytes < 1 || envelopeBytes > limits.batchBytesMax) return undefined;
  const trailerOffset = split - trailerBytes;
  if (signatureLength(bytes, split) > signatureBytesMax) return undefined;
  const hash = copyBytes(envelopesHash ?? bulk.sha256(bytes.subarray(split)));
  const digest = batchDigest(bulk, hash, bytes.subarray(0, trailerOffset));
  return {
    reference: { origin, incarnation, number, digest, count, bytes: envelopeBytes },
    configSequence,
    bytes,
    split,
    envelopesHash: hash,
  };
}

/**
 * The views of the received batch with which `buffer` begins. The caller scans its envelopes: that fills
 * `envelopeIds`, and shows whether it is a config after all.
 */
export function batchIn(
  buffer: Uint8Array,
  { reference, configSequence, split, envelopesHash }: ReceivedBatch,
): Batch {
  const envelopeIds = allocateBytes(32 * reference.count);
  const bytes = buffer.subarray(0, split + reference.bytes);
  const lengths = bytes.subarray(headerBytes, split - trailerBytes);
  const envelopes = bytes.subarray(split);
  return {
    reference,
    bytes,
    split,
    lengths,
    envelopes,
    envelopesHash,
    envelopeIds,
    searchedHeight: configSequence,
    isConfig: false,
    buffer,
  };
}
