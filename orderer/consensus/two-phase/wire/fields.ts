/**
 * The encoding of links, reports and proofs, in messages and in journal records (protocol.md §8). Readers
 * mark what no correct replica writes as invalid.
 */

import { type Report, signatureBytes } from '../../../../counter/interface.ts';
import { nextHead } from '../../../../counter/report.ts';
import { type ByteReader, type ByteWriter, fromHex, toHex } from '../../../encoding/bytes.ts';
import { digestBytes } from '../../../encoding/hex.ts';
import type { CodecContext } from '../../interface.ts';
import {
  digestOf,
  lengthOf,
  proposalDigest,
  readProposal,
  writeProposal,
} from '../../shared/wire/proposals.ts';
import type { Digest, Proposal } from '../../types.ts';
import type { Link } from '../message.ts';

/** Replica, view, voted view, sequence, head, and the length of the signature. */
const unsignedReportBytes = 4 + 4 + 4 + 8 + digestBytes + 1;

export function linkOf(
  context: CodecContext,
  previous: Digest,
  proposal: Proposal,
  digest = proposalDigest(context, proposal),
): Link {
  return { previous, proposal, digest, head: nextHead(context.sha256, previous, digest) };
}

export const linkBytes = ({ proposal }: Link): number => digestBytes + lengthOf(proposal);

export function writeLink(writer: ByteWriter, { previous, proposal }: Link): ByteWriter {
  writeProposal(writer.digest(previous), proposal);
  return writer;
}

/** A link is the last field of its message. Undefined unless all of the message is valid. */
export function readLink(reader: ByteReader, context: CodecContext): Link | undefined {
  const previous = reader.digest();
  const proposal = readProposal(reader, context);
  if (!reader.isComplete()) return undefined;
  // A proposal has one encoding, so the bytes need not be written again.
  return linkOf(
    context,
    previous,
    proposal,
    digestOf(context, reader.lastRead(lengthOf(proposal))),
  );
}

export const reportBytes = ({ signature }: Report): number =>
  unsignedReportBytes + signature.length / 2;

export function writeReport(writer: ByteWriter, report: Report): ByteWriter {
  const { replica, view, votedView, sequence, head, signature } = report;
  writer
    .u32(replica)
    .u32(view)
    .u32(votedView)
    .u64(sequence)
    .digest(head)
    .u8(signature.length / 2);
  return signature === '' ? writer : writer.raw(fromHex(signature));
}

export function readReport(reader: ByteReader, { n }: CodecContext): Report {
  const replica = reader.u32();
  const view = reader.u32();
  const votedView = reader.u32();
  const sequence = reader.u64();
  const head = reader.digest();
  const length = reader.u8();
  if (replica >= n || votedView > view || (length !== 0 && length !== signatureBytes))
    reader.invalidate();
  const signature = length === signatureBytes ? toHex(reader.raw(length)) : '';
  return { replica, view, votedView, sequence, head, signature };
}

export function writeReports(writer: ByteWriter, reports: readonly Report[]): ByteWriter {
  writer.u32(reports.length);
  for (const report of reports) writeReport(writer, report);
  return writer;
}

export function readReports(reader: ByteReader, context: CodecContext): Report[] {
  const count = reader.count(unsignedReportBytes, context.n);
  if (count === 0) reader.invalidate();
  return Array.from({ length: count }, () => readReport(reader, context));
}
