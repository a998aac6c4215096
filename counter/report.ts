/**
 * What a counter and the verifiers of its reports must compute alike.
 *
 * Integers are little-endian, and a u64 is below 2^53. A *text* is a u8 length and that many ASCII characters. A
 * *list* is a u32 count and the items.
 *
 *     epoch           channel text · number u64 · id 32 · sequence u64 · list of 1 to 256 members (key 32 · instance 24)
 *     epoch's digest  SHA-256 of: text `verbatim/counter-epoch/1` · epoch
 *     report          replica u32 · view u32 · votedView u32 · sequence u64 · head 32 · signature 64
 *     signed bytes    text `verbatim/counter-report/1` · replica u32 · view u32 · epoch's digest 32 · votedView u32 ·
 *                     sequence u64 · head 32
 */
import { decodeHex, type FieldReader, FieldWriter, toHex } from './fields.ts';
import {
  type CounterEpoch,
  type CounterVote,
  digestBytes,
  instanceBytes,
  keyBytes,
  type Position,
  type Report,
  type Sha256,
  signatureBytes,
} from './interface.ts';

const epochLabel = 'verbatim/counter-epoch/1';
const reportLabel = 'verbatim/counter-report/1';

export const signedReportBytes = 4 + 4 + 4 + 8 + digestBytes + signatureBytes;

/** Positive if `a` is the higher vote. A later view outweighs a longer chain. */
export function compareVotes(a: Omit<CounterVote, 'head'>, b: Omit<CounterVote, 'head'>): number {
  return a.votedView - b.votedView || a.sequence - b.sequence;
}

/** The input of `nextHead`. New arrays would each allocate memory when a native hash reads them. */
const hashed = { head: new Uint8Array(digestBytes), digest: new Uint8Array(digestBytes) };

/** The head of a chain after one more proposal. The first head of an epoch is its id. */
export function nextHead(sha256: Sha256, head: string, digest: string): string {
  return toHex(sha256(decodeHex(head, hashed.head), decodeHex(digest, hashed.digest)));
}

export function writeEpoch(writer: FieldWriter, epoch: CounterEpoch): FieldWriter {
  writer.text(epoch.channel).u64(epoch.number).hex(epoch.id, digestBytes).u64(epoch.sequence);
  writer.u32(epoch.members.length);
  for (const { key, instance } of epoch.members)
    writer.hex(key, keyBytes).hex(instance, instanceBytes);
  return writer;
}

export function epochDigestOf(sha256: Sha256, epoch: CounterEpoch): string {
  return toHex(sha256(writeEpoch(new FieldWriter().text(epochLabel), epoch).finish()));
}

/** What the counter of `report.replica` signs. Evidence needs epoch, view and sequence of a vote together. */
export function signedBytesOf(epochDigest: string, report: Omit<Report, 'signature'>): Uint8Array {
  const { replica, view, votedView, sequence, head } = report;
  const writer = new FieldWriter().text(reportLabel).u32(replica).u32(view);
  writer.hex(epochDigest, digestBytes).u32(votedView).u64(sequence);
  return writer.hex(head, digestBytes).finish();
}

export function writePosition(writer: FieldWriter, position: Position): FieldWriter {
  const { view, votedView, sequence, head } = position;
  return writer.u32(view).u32(votedView).u64(sequence).hex(head, digestBytes);
}

export function readPosition(reader: FieldReader): Position {
  return {
    view: reader.u32(),
    votedView: reader.u32(),
    sequence: reader.u64(),
    head: reader.hex(digestBytes),
  };
}

export function writeReport(writer: FieldWriter, report: Report): FieldWriter {
  writePosition(writer.u32(report.replica), report);
  return writer.hex(report.signature, signatureBytes);
}

export function readReport(reader: FieldReader): Report {
  const replica = reader.u32();
  const { view, votedView, sequence, head } = readPosition(reader);
  const signature = reader.hex(signatureBytes);
  return { replica, view, votedView, sequence, head, signature };
}
