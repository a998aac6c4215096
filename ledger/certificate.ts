/**
 * Block certificates: a quorum of signatures over the block header, in the form that Fabric peers
 * verify (common.Metadata with identifier headers, in the first metadata slot of the block). Anyone
 * with the channel config can verify one. Two valid certificates for one block number of an epoch
 * certify the same header, because a correct orderer signs only decided blocks. `epoch-nonce.ts`
 * explains how a signature names its epoch.
 */

import { allocateBytes, joinBytes } from './allocate-bytes.ts';
import { type Block, encodeBlock, hashData, headerDer, headerHash } from './block.ts';
import type { Crypto, PublicKey, Signer } from './crypto-interface.ts';
import { epochNonce, readSignerHeader } from './epoch-nonce.ts';
import {
  bytesField,
  bytesFieldLength,
  concat,
  empty,
  equalBytes,
  FieldReader,
  FieldWriter,
  messageFieldLength,
  uintField,
  uintFieldLength,
  wireTypes,
} from './protobuf.ts';
import { proto } from './protobuf-fields.ts';
import type { BlockHeader, BlockNumber, BlockSignature } from './types.ts';

/**
 * The part of the signed value that Verbatim adds to Fabric's own field: the block's sequence in
 * the order, and its agreed time in ms since 1970.
 */
export type ConsenterMetadata = { readonly sequence: number; readonly timeMs: number };
const consenterMetadataVersion = 1;

/** Encodes the metadata, which is opaque to Fabric peers. */
export function consenterMetadata({ sequence, timeMs }: ConsenterMetadata): Uint8Array {
  const length =
    uintFieldLength(proto.ConsenterMetadata.version, consenterMetadataVersion) +
    uintFieldLength(proto.ConsenterMetadata.sequence, sequence) +
    uintFieldLength(proto.ConsenterMetadata.timeMs, timeMs);
  return new FieldWriter(new Uint8Array(length))
    .uint(proto.ConsenterMetadata.version, consenterMetadataVersion)
    .uint(proto.ConsenterMetadata.sequence, sequence)
    .uint(proto.ConsenterMetadata.timeMs, timeMs)
    .finish();
}

/** Returns undefined for the metadata of other orderers, such as Fabric's own. */
export function parseConsenterMetadata(bytes: Uint8Array): ConsenterMetadata | undefined {
  const reader = new FieldReader(bytes);
  const version = reader.uint(proto.ConsenterMetadata.version);
  const sequence = reader.uint(proto.ConsenterMetadata.sequence);
  const timeMs = reader.uint(proto.ConsenterMetadata.timeMs);
  return reader.isFinished && version === consenterMetadataVersion
    ? { sequence, timeMs }
    : undefined;
}

/** The beginning of 2020: no block of this project is older. */
const firstTimeMs = 1_577_836_800_000;

/** The agreed time in the metadata; 0 if it has none, as that of Fabric's own orderers. */
export function readAgreedTime(consenterMetadata: Uint8Array): number {
  const timeMs = parseConsenterMetadata(consenterMetadata)?.timeMs ?? 0;
  return timeMs >= firstTimeMs ? timeMs : 0;
}

/**
 * False for blocks that Fabric's own orderers ordered. The metadata of its BFT orderers can have the
 * form of ours, with a small count instead of the time, but their signatures name no identities.
 * Earlier versions gave the time 0 to blocks that they ordered in their first milliseconds.
 */
export function isOwnCertificate({ consenterMetadata, signatures }: Certificate): boolean {
  const metadata = parseConsenterMetadata(consenterMetadata);
  if (metadata === undefined) return false;
  return (
    metadata.timeMs >= firstTimeMs ||
    signatures.some(({ identifierHeader }) => namesIdentity(identifierHeader))
  );
}

/** common.OrdererBlockMetadata: the signed part of the metadata, the same for all signers. */
export function metadataValue(lastConfig: BlockNumber, consenterMetadata: Uint8Array): Uint8Array {
  const lastConfigBytes = uintFieldLength(proto.LastConfig.index, lastConfig);
  const length =
    messageFieldLength(proto.OrdererBlockMetadata.lastConfig, lastConfigBytes) +
    bytesFieldLength(proto.OrdererBlockMetadata.consenterMetadata, consenterMetadata);
  return new FieldWriter(new Uint8Array(length))
    .begin(proto.OrdererBlockMetadata.lastConfig, lastConfigBytes)
    .uint(proto.LastConfig.index, lastConfig)
    .bytes(proto.OrdererBlockMetadata.consenterMetadata, consenterMetadata)
    .finish();
}

/** common.IdentifierHeader. `nonce24` has 24 bytes, by Fabric's convention. */
export function identifierHeader(consenterId: number, nonce24: Uint8Array): Uint8Array {
  const length =
    uintFieldLength(proto.IdentifierHeader.identifier, consenterId) +
    bytesFieldLength(proto.IdentifierHeader.nonce, nonce24);
  return new FieldWriter(new Uint8Array(length))
    .uint(proto.IdentifierHeader.identifier, consenterId)
    .bytes(proto.IdentifierHeader.nonce, nonce24)
    .finish();
}

/** How block signatures name a consenter. */
export type SignerName = {
  readonly id: number;
  /** msp.SerializedIdentity, for peers of Fabric 2.5, which support no consenter ids. */
  readonly creator?: Uint8Array | undefined;
};

/** common.IdentifierHeader, or common.SignatureHeader if the signer is named by its identity. */
export function signerHeader({ id, creator }: SignerName, nonce24: Uint8Array): Uint8Array {
  if (creator === undefined) return identifierHeader(id, nonce24);
  return concat([
    bytesField(proto.SignatureHeader.creator, creator),
    bytesField(proto.SignatureHeader.nonce, nonce24),
  ]);
}

/** The first field of a SignatureHeader has another wire type than that of an IdentifierHeader. */
function namesIdentity(header: Uint8Array): boolean {
  return header[0] === 8 + wireTypes.bytes;
}

/** True if this header names this signer. */
export function isSignerHeader({ id, creator }: SignerName, header: Uint8Array): boolean {
  const reader = new FieldReader(header);
  if (namesIdentity(header) !== (creator !== undefined)) return false;
  return creator === undefined
    ? reader.uint(proto.IdentifierHeader.identifier) === id
    : equalBytes(reader.bytes(proto.SignatureHeader.creator), creator);
}

/** The bytes that a consenter signs for a block. `join` allocates the result. */
export function signedBytes(
  value: Uint8Array,
  identifierHeader: Uint8Array,
  headerDer: Uint8Array,
  join = concat,
): Uint8Array {
  return join([value, identifierHeader, headerDer]);
}

export type BlockSigner = SignerName & { readonly signer: Signer };

/** Signs a block as a consenter. The signature also covers the identifier header. */
export function signBlock(
  consenter: BlockSigner,
  nonce24: Uint8Array,
  value: Uint8Array,
  headerDer: Uint8Array,
): BlockSignature {
  const header = signerHeader(consenter, nonce24);
  const signature = consenter.signer.sign(signedBytes(value, header, headerDer, joinBytes));
  return {
    consenter: namesIdentity(header) ? 0 : consenter.id,
    identifierHeader: header,
    signature,
  };
}

/** The five metadata slots of a certified block. Block 0 has the same slots without signatures. */
export function certificateMetadata(
  value: Uint8Array,
  signatures: readonly BlockSignature[],
  lastConfig: BlockNumber,
): Uint8Array[] {
  let length = bytesFieldLength(proto.Metadata.value, value);
  for (const signature of signatures)
    length += messageFieldLength(proto.Metadata.signatures, signatureLength(signature));
  const writer = new FieldWriter(allocateBytes(length)).bytes(proto.Metadata.value, value);
  for (const signature of signatures) writeSignature(writer, signature);
  return [writer.finish(), ...unsignedSlots(lastConfig)];
}

/** The block that follows `previous`, without signatures. By default it has a config. */
export function unsignedBlock(
  sha256: Crypto['sha256'],
  previous: BlockHeader,
  data: Block['data'],
  order: ConsenterMetadata,
  lastConfig = previous.number + 1,
): Block {
  const [previousHash, dataHash] = [headerHash(sha256, previous), hashData(sha256, data)];
  const value = metadataValue(lastConfig, consenterMetadata(order));
  const header = { number: previous.number + 1, previousHash, dataHash };
  return { header, data, metadata: certificateMetadata(value, [], lastConfig) };
}

/** The length of a common.MetadataSignature. Both kinds of header have a tag of one byte. */
function signatureLength({ signature, identifierHeader: header }: BlockSignature): number {
  return (
    bytesFieldLength(proto.MetadataSignature.signature, signature) +
    bytesFieldLength(proto.MetadataSignature.identifierHeader, header)
  );
}

function writeSignature(writer: FieldWriter, blockSignature: BlockSignature): void {
  const { signature, identifierHeader: header } = blockSignature;
  const isIdentity = namesIdentity(header);
  writer.begin(proto.Metadata.signatures, signatureLength(blockSignature));
  if (isIdentity) writer.bytes(proto.MetadataSignature.signatureHeader, header);
  writer.bytes(proto.MetadataSignature.signature, signature);
  if (!isIdentity) writer.bytes(proto.MetadataSignature.identifierHeader, header);
}

function unsignedSlots(lastConfig: BlockNumber): Uint8Array[] {
  return [
    bytesField(proto.Metadata.value, uintField(proto.LastConfig.index, lastConfig)),
    empty,
    empty,
    empty,
  ];
}

export type Certificate = {
  readonly value: Uint8Array;
  readonly lastConfig: BlockNumber;
  readonly consenterMetadata: Uint8Array;
  /** As parsed: neither verified nor counted. */
  readonly signatures: readonly BlockSignature[];
};

/** Maximum number of signatures in a certificate. Bounds the cost of parsing one. */
const signaturesMax = 1_000;

/**
 * Parses the certificate in a block's metadata. Returns undefined unless it is encoded exactly as
 * `certificateMetadata` encodes it.
 */
export function parseCertificate(metadata: readonly Uint8Array[]): Certificate | undefined {
  const slot = new FieldReader(metadata[0] ?? empty);
  const value = slot.bytes(proto.Metadata.value);
  const signatures = slot.items(proto.Metadata.signatures, signaturesMax).map(parseSignature);
  const valueFields = new FieldReader(value);
  const lastConfigMessage = valueFields.message(proto.OrdererBlockMetadata.lastConfig);
  const consenterMetadata = valueFields.bytes(proto.OrdererBlockMetadata.consenterMetadata);
  if (!slot.isFinished || !valueFields.isFinished || lastConfigMessage === undefined)
    return undefined;
  const lastConfigFields = new FieldReader(lastConfigMessage);
  const lastConfig = lastConfigFields.uint(proto.LastConfig.index);
  if (!lastConfigFields.isFinished || !signatures.every((signature) => signature !== undefined)) {
    return undefined;
  }
  // The fields of slot 0 were read strictly, so they are canonical. The other slots must be a copy
  // of `lastConfig` and three empty ones.
  const [, ...others] = metadata;
  const expected = unsignedSlots(lastConfig);
  const isCanonical =
    others.length === expected.length &&
    expected.every((slot, index) => equalBytes(slot, others[index] ?? empty));
  return isCanonical ? { value, lastConfig, consenterMetadata, signatures } : undefined;
}

function parseSignature(bytes: Uint8Array): BlockSignature | undefined {
  const reader = new FieldReader(bytes);
  const signatureHeader = reader.bytes(proto.MetadataSignature.signatureHeader);
  const signature = reader.bytes(proto.MetadataSignature.signature);
  const identifierHeader =
    signatureHeader.length > 0
      ? signatureHeader
      : reader.bytes(proto.MetadataSignature.identifierHeader);
  const identifier = new FieldReader(identifierHeader);
  const { id: consenter, creator } = readSignerHeader(identifier);
  // Each kind of header has its own field.
  const isInRightField = creator ? signatureHeader.length > 0 : signatureHeader.length === 0;
  const isWellFormed = reader.isFinished && identifier.isFinished && isInRightField;
  return isWellFormed ? { consenter, identifierHeader, signature } : undefined;
}

/** As `signBlock`, for a block whose certificate is well-formed. `epoch`: the header hash of the config block in force. */
export function signParsedBlock(
  consenter: BlockSigner,
  epoch: Uint8Array,
  { header, metadata }: Block,
): BlockSignature {
  return signBlock(
    consenter,
    epochNonce(epoch),
    parseCertificate(metadata)!.value,
    headerDer(header),
  );
}

/** Encodes a block with these signatures in place of those in its certificate, which is well-formed. */
export function encodeSignedBlock(block: Block, signatures: readonly BlockSignature[]): Uint8Array {
  const { value, lastConfig } = parseCertificate(block.metadata)!;
  return encodeBlock({ ...block, metadata: certificateMetadata(value, signatures, lastConfig) });
}

/** The first signature in the name of this consenter, if it is valid. */
export function findValidSignature(
  consenter: SignerName & { readonly key: PublicKey },
  header: BlockHeader,
  { value, signatures }: Certificate,
): BlockSignature | undefined {
  const own = signatures.find((each) => isSignerHeader(consenter, each.identifierHeader));
  const signed = own && signedBytes(value, own.identifierHeader, headerDer(header));
  return signed && consenter.key.verify(signed, own.signature) ? own : undefined;
}
