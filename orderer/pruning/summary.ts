/**
 * A *summary* holds what a channel still needs of the blocks below a height: the envelope IDs that are remembered there,
 * and the start of the Merkle tree. A quorum signs it, so one source suffices for an orderer that lacks those blocks
 * (protocol.md §9). The same bytes are a file (stored format 18), a response of the API, and a part of a backup.
 *
 *     summary      certificate* · CRC-32 of the certificate u32 · content
 *     certificate  statement · count u32 · for each signer: position in the config u32, signature*
 *     statement    "verbatim/summary/1" · epoch 32 · height u64 · tip 32 · length of the content u32 · its digest 32
 *     content      start of the tree* · blocks u32 · for each block: the IDs up to its end u32 · the IDs, 32 bytes each
 *
 * Integers are little-endian, and a part with * begins with its length u32.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import type { NextConfig } from '../../ledger/config/config.ts';
import { summaryBytesMax } from '../../ledger/config/limits.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { concat, equalBytes, toUtf8 } from '../../ledger/protobuf.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import { stateBytesMax } from '../../proofs/log/tree-state.ts';
import type { BlockEnvelopeIds } from '../blocks/duplicate-window.ts';
import { ByteReader, ByteWriter, readU32 } from '../encoding/bytes.ts';
import type { RememberedIds } from '../services/services.ts';

type Hasher = Pick<Crypto, 'sha256'>;

/** What the consenters of the config in force at this height sign. */
type Statement = {
  readonly epoch: Uint8Array;
  readonly height: number;
  /** The hash of the block before this height. */
  readonly tip: Uint8Array;
  readonly contentBytes: number;
  readonly digest: Uint8Array;
};

/** `signatures`: by the position of the consenter in the config. */
export type SummaryCertificate = Statement & {
  readonly signatures: ReadonlyMap<number, Uint8Array>;
};

/** A summary without signatures. */
export type Draft = Statement & { readonly content: Uint8Array };

export type Summary = SummaryCertificate &
  RememberedIds & {
    /** The encoded start at the last block below the height. Empty if the channel has no log. */
    readonly treeStart: Uint8Array;
    readonly bytes: Uint8Array;
  };

export const certificateBytesMax = 1 << 17;
export const signatureBytesMax = 80;
/** A summary is hashed, served and backed up in pieces of this size. That of the default duplicate window is one piece. */
export const pieceBytes = 5 << 20;
const signersMax = 1_000;
const label = toUtf8('verbatim/summary/1');

export const hasSummaries = ({ settings }: NextConfig): boolean =>
  settings.hardened && settings.pruning === 'allowed';

/** The channel goes on between two pieces. */
async function digestOf({ sha256 }: Hasher, content: Uint8Array): Promise<Uint8Array> {
  const hashes: Uint8Array[] = [];
  for (let at = 0; at < content.length; at += pieceBytes) {
    if (at > 0) await nextTurn();
    hashes.push(sha256(content.subarray(at, at + pieceBytes)));
  }
  return sha256(concat(hashes));
}

/** `blocks`: the remembered ones, up to the head. Throws if they have too many envelopes. */
export async function createDraft(
  hasher: Hasher,
  { config, height, tip }: ChainHead,
  blocks: Iterable<BlockEnvelopeIds>,
  treeStart: Uint8Array,
): Promise<Draft> {
  let [contentBytes, blockCount] = [8 + treeStart.length, 0];
  for (const { envelopeIds } of blocks) {
    contentBytes += 4 + envelopeIds.length;
    blockCount++;
  }
  if (contentBytes > summaryBytesMax)
    throw new Error('the remembered IDs take more than 1 GiB: lower the channel setting window');
  const writer = new ByteWriter(contentBytes).lengthPrefixed(treeStart).u32(blockCount);
  let count = 0;
  for (const { envelopeIds } of blocks) {
    count += envelopeIds.length / 32;
    writer.u32(count);
  }
  for (const { envelopeIds } of blocks) writer.raw(envelopeIds);
  const content = writer.finish();
  const digest = await digestOf(hasher, content);
  return { epoch: config.hash, height, tip, contentBytes, digest, content };
}

export function encodeStatement({
  epoch,
  height,
  tip,
  contentBytes,
  digest,
}: Statement): Uint8Array {
  return new ByteWriter()
    .raw(label)
    .raw(epoch)
    .u64(height)
    .raw(tip)
    .u32(contentBytes)
    .raw(digest)
    .finish();
}

export function encodeCertificate(certificate: SummaryCertificate): Uint8Array {
  const writer = new ByteWriter()
    .raw(encodeStatement(certificate))
    .u32(certificate.signatures.size);
  for (const [signer, signature] of certificate.signatures)
    writer.u32(signer).lengthPrefixed(signature);
  return writer.finish();
}

/** Undefined if the bytes are malformed. The result has views of them. */
export function decodeCertificate(bytes: Uint8Array): SummaryCertificate | undefined {
  const reader = new ByteReader(bytes);
  if (!equalBytes(reader.raw(label.length), label)) return undefined;
  const [epoch, height, tip] = [reader.raw(32), reader.u64(), reader.raw(32)];
  const [contentBytes, digest, count] = [reader.u32(), reader.raw(32), reader.count(8, signersMax)];
  const signatures = new Map<number, Uint8Array>();
  for (let row = 0; row < count; row++)
    signatures.set(reader.u32(), reader.lengthPrefixed(signatureBytesMax));
  const isValid =
    reader.isComplete() && signatures.size === count && contentBytes <= summaryBytesMax;
  return isValid ? { epoch, height, tip, contentBytes, digest, signatures } : undefined;
}

/** Why this is not the signed summary of the chain with this head, which the caller has verified. */
export function checkCertificate(
  certificate: SummaryCertificate,
  { config, height, tip }: ChainHead,
): string | undefined {
  const name = `the summary at height ${certificate.height}`;
  const { epoch, signatures } = certificate;
  if (
    certificate.height !== height ||
    !equalBytes(certificate.tip, tip) ||
    !equalBytes(epoch, config.hash)
  )
    return `${name} is of another chain`;
  const signed = encodeStatement(certificate);
  const isSigned =
    signatures.size >= Math.max(1, config.faultModel.quorum) &&
    [...signatures].every(([signer, bytes]) =>
      config.consenters[signer]?.key.verify(signed, bytes),
    );
  return isSigned ? undefined : `${name} lacks the valid signatures of a quorum`;
}

export function completeDraft(draft: Draft, signatures: SummaryCertificate['signatures']): Summary {
  const certificate = encodeCertificate({ ...draft, signatures });
  const head = new ByteWriter().lengthPrefixed(certificate).u32(crc32(certificate)).finish();
  return parseSummary(concat([head, draft.content]))!;
}

/** Reads the beginning of a summary. `length`: that of the whole summary. Undefined if the bytes are damaged. */
export function decodeHead(bytes: Uint8Array) {
  const reader = new ByteReader(bytes);
  const encoded = reader.lengthPrefixed(certificateBytesMax);
  const certificate = decodeCertificate(encoded);
  if (certificate === undefined || reader.u32() !== crc32(encoded)) return undefined;
  return { certificate, length: 8 + encoded.length + certificate.contentBytes };
}

/** Undefined if the bytes are malformed. It verifies neither the digest nor the signatures. */
function parseSummary(bytes: Uint8Array): Summary | undefined {
  const head = decodeHead(bytes);
  if (head?.length !== bytes.length) return undefined;
  const { contentBytes, height } = head.certificate;
  const reader = new ByteReader(bytes.subarray(bytes.length - contentBytes));
  const treeStart = reader.lengthPrefixed(stateBytesMax);
  const ends = reader.raw(4 * reader.count(4, height));
  const first = height - ends.length / 4;
  const endOf = (number: number): number =>
    number < first ? 0 : 32 * readU32(ends, 4 * (number - first));
  const ids = reader.raw(endOf(height - 1));
  const envelopeIdsOf = (number: number) => ids.subarray(endOf(number - 1), endOf(number));
  return reader.isComplete()
    ? { ...head.certificate, first, envelopeIdsOf, treeStart, bytes }
    : undefined;
}

/** Undefined if any byte is damaged. It does not verify the signatures. */
export async function decodeSummary(
  hasher: Hasher,
  bytes: Uint8Array,
): Promise<Summary | undefined> {
  const summary = parseSummary(bytes);
  if (summary === undefined) return undefined;
  const digest = await digestOf(hasher, bytes.subarray(-summary.contentBytes));
  return equalBytes(digest, summary.digest) ? summary : undefined;
}
