/**
 * The frames that carry block signatures between orderers (protocol.md §16). A frame has everything
 * that its signature covers, so that it can be verified, and used as evidence, without the block.
 *
 * A repeated signature is a request: a replica that lacks signatures sends its own again for the
 * first block that it cannot certify. The answer holds the signatures of that block and of many
 * after it.
 */
import { copyBytes } from '../../ledger/allocate-bytes.ts';
import { headerDer, parseBlock } from '../../ledger/block.ts';
import { isSignerHeader, parseCertificate, type SignerName } from '../../ledger/certificate.ts';
import { nonceBytes, nonceOf } from '../../ledger/epoch-nonce.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';

/** The parts of a block that a signature covers. */
export type SignedBlock = {
  readonly number: number;
  readonly headerDer: Uint8Array;
  /** Last config block, sequence and agreed time. */
  readonly metadataValue: Uint8Array;
};

type Signature = Pick<BlockSignature, 'identifierHeader' | 'signature'>;

/** Its arrays are views of a copy of the frame, because the transport reuses its memory. */
export type SignatureFrame = SignedBlock & Signature & { readonly isRequest: boolean };

/** Blocks that one request returns signatures for, and bytes of blocks that are read for it. */
export const blocksPerResponseMax = 64;
const bytesPerResponseMax = 4 * 2 ** 20;
const metadataValueBytesMax = 128;
const headerDerBytesMax = 128;
const signatureBytesMax = 80;
/** Block number, flag, and four lengths. */
const fixedBytes = 8 + 1 + 4 * 4;
/** The longest frame, without the header that names the signer. */
const frameBytesMax = fixedBytes + signatureBytesMax + metadataValueBytesMax + headerDerBytesMax;

/**
 * Sent in place of a signature by a recovering replica, which signs nothing and only requests
 * signatures.
 */
export const noSignature: Signature = { identifierHeader: empty, signature: empty };

/** `isRequest`: the sender requests signatures for this block and the following ones. */
export function signatureFrame(
  { number, headerDer, metadataValue }: SignedBlock,
  { identifierHeader, signature }: Signature,
  isRequest: boolean,
): Uint8Array {
  const signedBytes = metadataValue.length + identifierHeader.length + headerDer.length;
  const writer = new ByteWriter(fixedBytes + signedBytes + signature.length);
  writer.u64(number).u8(isRequest ? 1 : 0);
  writer.lengthPrefixed(identifierHeader).lengthPrefixed(signature);
  return writer.lengthPrefixed(metadataValue).lengthPrefixed(headerDer).finish();
}

/** Requests the signatures of the blocks from this number on. */
export function signatureRequest(number: number): Uint8Array {
  return signatureFrame({ number, headerDer: empty, metadataValue: empty }, noSignature, true);
}

/** Undefined if the bytes are malformed. `headerBytesMax`: the longest header that names a signer. */
export function readSignatureFrame(
  bytes: Uint8Array,
  headerBytesMax: number,
): SignatureFrame | undefined {
  if (bytes.length > frameBytesMax + headerBytesMax) return undefined;
  const reader = new ByteReader(copyBytes(bytes));
  const frame = {
    number: reader.u64(),
    isRequest: reader.u8() === 1,
    identifierHeader: reader.lengthPrefixed(headerBytesMax),
    signature: reader.lengthPrefixed(signatureBytesMax),
    metadataValue: reader.lengthPrefixed(metadataValueBytesMax),
    headerDer: reader.lengthPrefixed(headerDerBytesMax),
  };
  return reader.isComplete() ? frame : undefined;
}

/**
 * True if a replica of this epoch accepts a frame with this signature. A valid certificate can have others:
 * those of an administrator or of another epoch's consenter, or one to which a Byzantine replica gave a
 * longer nonce. The receiver would take the replica that forwards them for faulty.
 */
function isForwardable(
  { identifierHeader }: BlockSignature,
  signatories: readonly SignerName[],
): boolean {
  return (
    nonceOf(identifierHeader).length === nonceBytes &&
    signatories.some((signatory) => isSignerHeader(signatory, identifierHeader))
  );
}

/**
 * Answers a request for signatures: returns those of the requested block and of the following ones,
 * as frames. `signatories`: the consenters of the running epoch.
 */
export async function readSignatures(
  request: Uint8Array,
  store: Pick<Store, 'block'>,
  signatories: readonly SignerName[],
): Promise<Uint8Array[]> {
  const frames: Uint8Array[] = [];
  const first = new ByteReader(request).u64();
  for (let number = first, bytes = 0; number < first + blocksPerResponseMax; number++) {
    const found = await store.block(number);
    const block = found.kind === 'block' ? parseBlock(found.bytes) : undefined;
    const certificate = block && parseCertificate(block.metadata);
    if (found.kind !== 'block' || block === undefined || certificate === undefined) break;
    const { value: metadataValue, signatures } = certificate;
    const signed = { number, metadataValue, headerDer: headerDer(block.header) };
    for (const signature of signatures)
      if (isForwardable(signature, signatories))
        frames.push(signatureFrame(signed, signature, false));
    bytes += found.bytes.length;
    if (bytes >= bytesPerResponseMax) break;
  }
  return frames;
}
