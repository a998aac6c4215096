/**
 * Encodes and parses blocks: common.Block with a header, the envelopes and five metadata slots, in
 * canonical protobuf. The hash chain covers headers only. Metadata is not hashed, so orderers may
 * store different, equally valid certificates for the same block.
 */

import { allocateBytes } from './allocate-bytes.ts';
import type { Crypto } from './crypto-interface.ts';
import { tags } from './der.ts';
import {
  bytesFieldLength,
  concat,
  FieldReader,
  FieldWriter,
  messageField,
  messageFieldLength,
  uintFieldLength,
} from './protobuf.ts';
import { proto } from './protobuf-fields.ts';
import type { BlockHeader } from './types.ts';

/** Maximum number of envelopes in a block. Bounds the cost of parsing one. */
export const blockEnvelopesLimit = 131_072;

/**
 * Signatures, last config, transactions filter, orderer, commit hash. Fabric peers reject a block
 * with fewer slots.
 */
const metadataSlotCount = 5;

export type Block = {
  readonly header: BlockHeader;
  /** The envelopes, as views of the parsed bytes. */
  readonly data: readonly Uint8Array[];
  readonly metadata: readonly Uint8Array[];
};

/** A block whose envelopes are not split: `data` is the encoded common.BlockData. */
export type RawDataBlock = Omit<Block, 'data'> & { readonly data: Uint8Array };

/**
 * The header in the form that Fabric signs and hashes: DER SEQUENCE { INTEGER number, OCTET STRING
 * previous hash, OCTET STRING data hash }.
 */
export function headerDer(
  { number, previousHash, dataHash }: BlockHeader,
  allocate = (length: number): Uint8Array => new Uint8Array(length),
): Uint8Array {
  // Zero has one digit, and a top bit would be a sign.
  let digits = 1;
  for (let rest = number; rest >= 0x80; rest = Math.floor(rest / 256)) digits++;
  const previousHashAt = 4 + digits + 2;
  const dataHashAt = previousHashAt + previousHash.length + 2;
  const der = allocate(dataHashAt + dataHash.length);
  writeHead(der, 0, tags.sequence, der.length - 2);
  writeHead(der, 2, tags.integer, digits);
  for (let at = 3 + digits, rest = number; rest > 0; rest = Math.floor(rest / 256))
    der[at--] = rest & 0xff;
  writeHead(der, previousHashAt - 2, tags.octetString, previousHash.length);
  der.set(previousHash, previousHashAt);
  writeHead(der, dataHashAt - 2, tags.octetString, dataHash.length);
  der.set(dataHash, dataHashAt);
  return der;
}

/** The two bytes before a DER element of less than 128 bytes. */
function writeHead(der: Uint8Array, at: number, tag: number, length: number): void {
  der[at] = tag;
  der[at + 1] = length;
}

/** The hash that identifies a block; the next block has it as `previousHash`. */
export function headerHash(sha256: Crypto['sha256'], header: BlockHeader): Uint8Array {
  return sha256(headerDer(header, allocateBytes));
}

/** The value of `header.dataHash`: SHA-256 of the concatenated envelopes, without lengths. */
export function hashData(sha256: Crypto['sha256'], data: readonly Uint8Array[]): Uint8Array {
  return sha256(concat(data));
}

/**
 * Parses a block. Returns undefined unless it is canonically encoded. Does not verify hashes or
 * signatures; `audit.ts` does.
 */
export function parseBlock(bytes: Uint8Array): Block | undefined {
  const rawDataBlock = parseRawDataBlock(bytes);
  const data = rawDataBlock && splitBlockData(rawDataBlock.data);
  return data && { header: rawDataBlock.header, data, metadata: rawDataBlock.metadata };
}

/** Splits common.BlockData into views of its envelopes; undefined if it is malformed. */
export function splitBlockData(data: Uint8Array): Uint8Array[] | undefined {
  const reader = new FieldReader(data);
  const envelopes = reader.items(proto.BlockData.data, blockEnvelopesLimit);
  return reader.isFinished ? envelopes : undefined;
}

/**
 * Parses a block without splitting its data. Creating an object per envelope costs more than
 * hashing the envelope.
 */
export function parseRawDataBlock(bytes: Uint8Array): RawDataBlock | undefined {
  const block = new FieldReader(bytes);
  const header = readHeader(block);
  const data = block.message(proto.Block.data);
  const metadataMessage = block.message(proto.Block.metadata);
  if (!block.isFinished || !header || !data || !metadataMessage) return undefined;
  const slots = new FieldReader(metadataMessage);
  const metadata = slots.items(proto.BlockMetadata.metadata, metadataSlotCount);
  const hasAllSlots = slots.isFinished && metadata.length === metadataSlotCount;
  return hasAllSlots ? { header, data, metadata } : undefined;
}

/** Parses the header at the start of a block. The rest of the block is not checked. */
export function parseBlockHeader(bytes: Uint8Array): BlockHeader | undefined {
  return readHeader(new FieldReader(bytes));
}

function readHeader(block: FieldReader): BlockHeader | undefined {
  const message = block.message(proto.Block.header);
  if (message === undefined) return undefined;
  const fields = new FieldReader(message);
  const number = fields.uint(proto.BlockHeader.number);
  const previousHash = fields.bytes(proto.BlockHeader.previousHash);
  const dataHash = fields.bytes(proto.BlockHeader.dataHash);
  const isWellFormed =
    fields.isFinished && previousHash.length === (number === 0 ? 0 : 32) && dataHash.length === 32;
  return isWellFormed ? { number, previousHash, dataHash } : undefined;
}

/**
 * The bytes of a block before its envelopes: the header, then tag and length of BlockData.
 * `dataBytes` includes the tag and length in front of each envelope.
 */
export function encodeBlockPrefix(header: BlockHeader, dataBytes: number): Uint8Array {
  const headerBytes =
    uintFieldLength(proto.BlockHeader.number, header.number) +
    bytesFieldLength(proto.BlockHeader.previousHash, header.previousHash) +
    bytesFieldLength(proto.BlockHeader.dataHash, header.dataHash);
  const dataHeadBytes = messageFieldLength(proto.Block.data, dataBytes) - dataBytes;
  const prefix = allocateBytes(messageFieldLength(proto.Block.header, headerBytes) + dataHeadBytes);
  return new FieldWriter(prefix)
    .begin(proto.Block.header, headerBytes)
    .uint(proto.BlockHeader.number, header.number)
    .bytes(proto.BlockHeader.previousHash, header.previousHash)
    .bytes(proto.BlockHeader.dataHash, header.dataHash)
    .begin(proto.Block.data, dataBytes)
    .finish();
}

/** The bytes of a block after its envelopes: the metadata slots. */
export function encodeBlockSuffix(metadata: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const slot of metadata)
    length += messageFieldLength(proto.BlockMetadata.metadata, slot.length);
  const writer = new FieldWriter(allocateBytes(messageFieldLength(proto.Block.metadata, length)));
  writer.begin(proto.Block.metadata, length);
  for (const slot of metadata)
    writer.begin(proto.BlockMetadata.metadata, slot.length).content(slot);
  return writer.finish();
}

/**
 * Encodes a whole block. Callers whose data is already encoded concatenate prefix, data and suffix
 * themselves.
 */
export function encodeBlock(block: Block): Uint8Array {
  const data = concat(block.data.map((envelope) => messageField(proto.BlockData.data, envelope)));
  return concat([
    encodeBlockPrefix(block.header, data.length),
    data,
    encodeBlockSuffix(block.metadata),
  ]);
}
