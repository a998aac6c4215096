/** The encoding of a proposal, and its digest (pbft/protocol.md §16). */

import { type ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import { readDigest } from '../../../encoding/hex.ts';
import type { CodecContext } from '../../interface.ts';
import type { Digest, Proposal, Reference } from '../../types.ts';

const contentKinds = ['batches', 'config', 'null'] as const;
/** Content, sequence, time and the number of references. */
const headBytes = 21;
const referenceBytes = 56;
const digestDomain = new ByteWriter().text('verbatim/proposal/1').finish();

function writeReference(writer: ByteWriter, reference: Reference): void {
  writer
    .u32(reference.origin)
    .u32(reference.incarnation)
    .u64(reference.number)
    .digest(reference.digest)
    .u32(reference.count)
    .u32(reference.bytes);
}

function readReference(reader: ByteReader, n: number): Reference {
  const reference = {
    origin: reader.u32(),
    incarnation: reader.u32(),
    number: reader.u64(),
    digest: reader.digest(),
    count: reader.u32(),
    bytes: reader.u32(),
  };
  if (reference.origin >= n || reference.number < 1 || reference.count < 1) reader.invalidate();
  return reference;
}

export function writeProposal(writer: ByteWriter, proposal: Proposal): void {
  writer
    .u8(contentKinds.indexOf(proposal.content) + 1)
    .u64(proposal.sequence)
    .u64(proposal.time)
    .u32(proposal.references.length);
  for (const reference of proposal.references) writeReference(writer, reference);
}

export function readProposal(reader: ByteReader, context: CodecContext): Proposal {
  const content = contentKinds[reader.u8() - 1];
  const sequence = reader.u64();
  const time = reader.u64();
  const count = reader.count(referenceBytes, context.referencesMax);
  const references: Reference[] = [];
  for (let i = 0; i < count; i++) references.push(readReference(reader, context.n));
  if (content === undefined || sequence < 1) reader.invalidate();
  if ((content === 'null') !== (count === 0) || (content === 'null' && time !== 0))
    reader.invalidate();
  return { content: content ?? 'null', sequence, time, references };
}

export const lengthOf = ({ references }: Proposal): number =>
  headBytes + referenceBytes * references.length;

/** The digest of a proposal. It does not cover the view, so that it survives a view change. */
export function proposalDigest(context: CodecContext, proposal: Proposal): Digest {
  const writer = new ByteWriter(lengthOf(proposal));
  writeProposal(writer, proposal);
  return digestOf(context, writer.finish());
}

export function digestOf(context: CodecContext, encodedProposal: Uint8Array): Digest {
  return readDigest(context.sha256(digestDomain, context.epoch, encodedProposal), 0);
}
