/**
 * Encodes and decodes the messages of the consensus core (protocol.md §16), for the transport and
 * for journal records. Each message has exactly one valid encoding. A signed message consists of a
 * *body*, which is signed and hashed, and a proof.
 */

import { ByteReader, ByteWriter, fromHex, toHex } from '../../../encoding/bytes.ts';
import type { Digest, Proposal, Reference } from '../../types.ts';
import type {
  Checkpoint,
  CheckpointCertificate,
  Entry,
  Message,
  NewView,
  PrePrepare,
  Status,
  ViewChange,
} from '../message.ts';

/**
 * Kinds of frames in the control lane. 1–5 belong to the transport's handshake; 20, 23 and 24 are
 * not used.
 */
export const frameKinds = {
  status: 6,
  blockSignature: 7,
  checkpoint: 8,
  viewChange: 9,
  newView: 10,
  proposalRequest: 11,
  proposalResponse: 12,
  payloadRequest: 13,
  payloadResponse: 14,
  blocksRequest: 15,
  blocksResponse: 16,
  stateRequest: 17,
  stateResponse: 18,
  viewChangeRequest: 19,
  statement: 21,
  decided: 22,
  stableCheckpoint: 25,
} as const;

/** The epoch of a message, and the limits that its content must keep. */
export type CodecContext = {
  readonly epoch: Uint8Array;
  readonly n: number;
  readonly window: number;
  readonly referencesMax: number;
  sha256(...parts: readonly Uint8Array[]): Uint8Array;
};

const contentKinds = ['batches', 'config', 'null'] as const;
const referenceBytes = 56;
const entryBytes = 44;
const proofBytesMax = 128;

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

function writeProposal(writer: ByteWriter, proposal: Proposal): void {
  writer
    .u8(contentKinds.indexOf(proposal.content) + 1)
    .u64(proposal.sequence)
    .u64(proposal.time)
    .u32(proposal.references.length);
  for (const reference of proposal.references) writeReference(writer, reference);
}

function readProposal(reader: ByteReader, context: CodecContext): Proposal {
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

/** The digest of a proposal. It does not cover the view, so that it survives a view change. */
export function proposalDigest(context: CodecContext, proposal: Proposal): Digest {
  const writer = new ByteWriter(72 + referenceBytes * proposal.references.length);
  writer.text('verbatim/proposal/1').raw(context.epoch);
  writeProposal(writer, proposal);
  return toHex(context.sha256(writer.finish()));
}

export function encodePrePrepare(message: PrePrepare): Uint8Array {
  const writer = new ByteWriter(32 + referenceBytes * message.proposal.references.length);
  writer.u32(message.view);
  writeProposal(writer, message.proposal);
  return writer.finish();
}

export function decodePrePrepare(context: CodecContext, bytes: Uint8Array): PrePrepare | undefined {
  const reader = new ByteReader(bytes);
  const view = reader.u32();
  const proposal = readProposal(reader, context);
  if (!reader.isComplete()) return undefined;
  return { kind: 'pre-prepare', view, proposal, digest: proposalDigest(context, proposal) };
}

type CheckpointBody = Omit<CheckpointCertificate, 'signatures'>;

function writeCheckpointBody(writer: ByteWriter, checkpoint: CheckpointBody): void {
  writer
    .u64(checkpoint.sequence)
    .u64(checkpoint.height)
    .digest(checkpoint.tip)
    .digest(checkpoint.state);
}

function readCheckpointBody(reader: ByteReader): CheckpointBody {
  return {
    sequence: reader.u64(),
    height: reader.u64(),
    tip: reader.digest(),
    state: reader.digest(),
  };
}

function writeProof(writer: ByteWriter, proof: string): void {
  const bytes = fromHex(proof);
  writer.u16(bytes.length).raw(bytes);
}

function readProof(reader: ByteReader): string {
  const length = reader.u16();
  if (length > proofBytesMax) reader.invalidate();
  return toHex(reader.raw(Math.min(length, proofBytesMax)));
}

function writeCertificate(writer: ByteWriter, certificate: CheckpointCertificate): void {
  writeCheckpointBody(writer, certificate);
  writer.u32(certificate.signatures.length);
  for (const { replica, proof } of certificate.signatures) {
    writer.u32(replica);
    writeProof(writer, proof);
  }
}

function readCertificate(reader: ByteReader, n: number): CheckpointCertificate {
  const checkpoint = readCheckpointBody(reader);
  const count = reader.count(6, n);
  const signatures: { replica: number; proof: string }[] = [];
  let lastReplica = -1;
  for (let i = 0; i < count; i++) {
    const replica = reader.u32();
    if (replica <= lastReplica || replica >= n) reader.invalidate();
    lastReplica = replica;
    signatures.push({ replica, proof: readProof(reader) });
  }
  return { ...checkpoint, signatures };
}

function writeEntries(writer: ByteWriter, entries: readonly Entry[]): void {
  writer.u32(entries.length);
  for (const { sequence, digest, view } of entries) writer.u64(sequence).u32(view).digest(digest);
}

/** Reads entries, which must be in ascending order of (sequence, digest). */
function readEntries(reader: ByteReader, max: number, isOnePerSequence: boolean): Entry[] {
  const count = reader.count(entryBytes, max);
  const entries: Entry[] = [];
  let previous: Entry | undefined;
  for (let i = 0; i < count; i++) {
    const sequence = reader.u64();
    const view = reader.u32();
    const entry = { sequence, digest: reader.digest(), view };
    const isAscending =
      previous === undefined ||
      sequence > previous.sequence ||
      (!isOnePerSequence && sequence === previous.sequence && entry.digest > previous.digest);
    if (!isAscending) reader.invalidate();
    entries.push(entry);
    previous = entry;
  }
  return entries;
}

/**
 * Maximum number of digests of one sequence in a Q set. Each view can add one; preparing prunes
 * them.
 */
const prePreparedPerSequenceMax = 16;

/** The signed bytes of a message: its kind, the epoch, and the body. */
export function signedBody(
  context: CodecContext,
  message: Checkpoint | ViewChange | NewView,
): Uint8Array {
  const writer = new ByteWriter(1024);
  writer.text(`verbatim/${message.kind}/1`).raw(context.epoch);
  writeBody(writer, message);
  return writer.finish();
}

function writeBody(writer: ByteWriter, message: Checkpoint | ViewChange | NewView): void {
  switch (message.kind) {
    case 'checkpoint':
      writeCheckpointBody(writer, message);
      return;
    case 'view-change':
      writer.u32(message.view).u32(message.from);
      writeCertificate(writer, message.checkpoint);
      writeEntries(writer, message.prepared);
      writeEntries(writer, message.prePrepared);
      return;
    case 'new-view':
      writer.u32(message.view).u32(message.viewChanges.length);
      for (const { replica, digest } of message.viewChanges) writer.u32(replica).digest(digest);
      writer.u32(message.choices.length);
      for (const { sequence, digest } of message.choices) writer.u64(sequence).digest(digest);
      return;
  }
}

/**
 * The digest by which a new-view refers to a view-change. It does not cover the proof, so that the
 * message can be signed again.
 */
export function viewChangeDigest(context: CodecContext, message: ViewChange): Digest {
  return toHex(context.sha256(signedBody(context, message)));
}

/** Messages that are sent as frames. Votes are sent as registers, pre-prepares as proposals. */
export type FrameMessage = Exclude<Message, { kind: 'pre-prepare' | 'prepare' | 'commit' }>;

export function encodeFrame(message: FrameMessage): { kind: number; bytes: Uint8Array } {
  const writer = new ByteWriter();
  switch (message.kind) {
    case 'status':
      writer
        .u32(message.view)
        .u32(message.requestedView)
        .u32(message.suspectedView + 1);
      writer.u64(message.accepted).u64(message.decided).u64(message.certified).u64(message.stable);
      writer
        .u8(message.recovering ? 1 : 0)
        .u8(message.isAwaitingPeerHistory ? 1 : 0)
        .u64(message.clock);
      for (const { view, sequence } of message.lastReceived) writer.u32(view).u64(sequence);
      return { kind: frameKinds.status, bytes: writer.finish() };
    case 'checkpoint':
    case 'view-change':
    case 'new-view':
      writeBody(writer, message);
      writeProof(writer, message.proof);
      return { kind: signedFrameKinds[message.kind], bytes: writer.finish() };
    case 'decided':
      writer.u64(message.sequence).digest(message.digest);
      return { kind: frameKinds.decided, bytes: writer.finish() };
    case 'proposal-request':
      writer.u64(message.sequence).digest(message.digest);
      return { kind: frameKinds.proposalRequest, bytes: writer.finish() };
    case 'proposal-response':
      writeProposal(writer, message.proposal);
      return { kind: frameKinds.proposalResponse, bytes: writer.finish() };
    case 'view-change-request':
      writer.u32(message.replica).digest(message.digest);
      return { kind: frameKinds.viewChangeRequest, bytes: writer.finish() };
    case 'stable-checkpoint':
      writeCertificate(writer, message.certificate);
      return { kind: frameKinds.stableCheckpoint, bytes: writer.finish() };
  }
}

const signedFrameKinds = {
  checkpoint: frameKinds.checkpoint,
  'view-change': frameKinds.viewChange,
  'new-view': frameKinds.newView,
} as const;

function readStatus(reader: ByteReader, { n }: CodecContext): Status {
  const view = reader.u32();
  const requestedView = reader.u32();
  const suspectedView = reader.u32() - 1;
  const [accepted, decided, certified, stable] = [
    reader.u64(),
    reader.u64(),
    reader.u64(),
    reader.u64(),
  ];
  const [recovering, awaiting] = [reader.u8(), reader.u8()];
  if (recovering > 1 || awaiting > 1 || requestedView < view) reader.invalidate();
  return {
    kind: 'status',
    view,
    requestedView,
    suspectedView,
    accepted,
    decided,
    certified,
    stable,
    recovering: recovering === 1,
    isAwaitingPeerHistory: awaiting === 1,
    clock: reader.u64(),
    lastReceived: Array.from({ length: n }, () => ({ view: reader.u32(), sequence: reader.u64() })),
  };
}

function readViewChange(reader: ByteReader, context: CodecContext): ViewChange {
  const view = reader.u32();
  const sender = reader.u32();
  if (sender >= context.n) reader.invalidate();
  const checkpoint = readCertificate(reader, context.n);
  const prepared = readEntries(reader, context.window, true);
  const prePrepared = readEntries(reader, prePreparedPerSequenceMax * context.window, false);
  for (const { sequence } of [...prepared, ...prePrepared]) {
    if (sequence <= checkpoint.sequence || sequence > checkpoint.sequence + context.window) {
      reader.invalidate();
    }
  }
  return {
    kind: 'view-change',
    view,
    from: sender,
    checkpoint,
    prepared,
    prePrepared,
    proof: readProof(reader),
  };
}

function readNewView(reader: ByteReader, context: CodecContext): NewView {
  const view = reader.u32();
  const viewChanges: { replica: number; digest: Digest }[] = [];
  let lastReplica = -1;
  for (let count = reader.count(36, context.n); count > 0; count--) {
    const replica = reader.u32();
    if (replica <= lastReplica || replica >= context.n) reader.invalidate();
    lastReplica = replica;
    viewChanges.push({ replica, digest: reader.digest() });
  }
  const choices: { sequence: number; digest: Digest }[] = [];
  for (let count = reader.count(40, context.window); count > 0; count--) {
    const sequence = reader.u64();
    const previous = choices.at(-1);
    if (previous !== undefined && sequence !== previous.sequence + 1) reader.invalidate();
    choices.push({ sequence, digest: reader.digest() });
  }
  return { kind: 'new-view', view, viewChanges, choices, proof: readProof(reader) };
}

/** Decodes a frame; undefined if it is invalid, or of a kind that does not belong to the core. */
export function decodeFrame(
  context: CodecContext,
  kind: number,
  bytes: Uint8Array,
): FrameMessage | undefined {
  const reader = new ByteReader(bytes);
  const message = readFrame(context, kind, reader);
  return message !== undefined && reader.isComplete() ? message : undefined;
}

function readFrame(
  context: CodecContext,
  kind: number,
  reader: ByteReader,
): FrameMessage | undefined {
  switch (kind) {
    case frameKinds.status:
      return readStatus(reader, context);
    case frameKinds.checkpoint:
      return { kind: 'checkpoint', ...readCheckpointBody(reader), proof: readProof(reader) };
    case frameKinds.viewChange:
      return readViewChange(reader, context);
    case frameKinds.newView:
      return readNewView(reader, context);
    case frameKinds.decided:
      return { kind: 'decided', sequence: reader.u64(), digest: reader.digest() };
    case frameKinds.proposalRequest:
      return { kind: 'proposal-request', sequence: reader.u64(), digest: reader.digest() };
    case frameKinds.proposalResponse: {
      const proposal = readProposal(reader, context);
      return { kind: 'proposal-response', proposal, digest: proposalDigest(context, proposal) };
    }
    case frameKinds.viewChangeRequest:
      return { kind: 'view-change-request', replica: reader.u32(), digest: reader.digest() };
    case frameKinds.stableCheckpoint:
      return { kind: 'stable-checkpoint', certificate: readCertificate(reader, context.n) };
    default:
      return undefined;
  }
}

export function encodeCertificate(certificate: CheckpointCertificate): Uint8Array {
  const writer = new ByteWriter();
  writeCertificate(writer, certificate);
  return writer.finish();
}

export function decodeCertificate(n: number, bytes: Uint8Array): CheckpointCertificate | undefined {
  const reader = new ByteReader(bytes);
  const certificate = readCertificate(reader, n);
  return reader.isComplete() ? certificate : undefined;
}
