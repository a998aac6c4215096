/**
 * Encodes and decodes the messages of PBFT that travel as frames or in the proposal ring (protocol.md §16).
 * Each message has exactly one valid encoding.
 */

import { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { CodecContext } from '../../interface.ts';
import {
  readCertificate,
  readCheckpointBody,
  readProof,
  writeCertificate,
  writeProof,
} from '../../shared/wire/checkpoints.ts';
import {
  digestOf,
  lengthOf,
  proposalDigest,
  readProposal,
  writeProposal,
} from '../../shared/wire/proposals.ts';
import { readStatus, writeStatus } from '../../shared/wire/status.ts';
import type { Message, PrePrepare } from '../message.ts';
import { readNewView, readViewChange, writeBody } from './signed-messages.ts';

/** The stages have other numbers (`encoding/frame-kinds.ts`). */
export const pbftFrameKinds = {
  status: 6,
  checkpoint: 8,
  viewChange: 9,
  newView: 10,
  proposalRequest: 11,
  proposalResponse: 12,
  viewChangeRequest: 19,
  decided: 22,
  stableCheckpoint: 25,
} as const;

/** Messages that are sent as frames. Votes are sent as registers, pre-prepares as proposals. */
export type FrameMessage = Exclude<Message, { kind: 'pre-prepare' | 'prepare' | 'commit' }>;

export function encodeFrame(message: FrameMessage): { kind: number; bytes: Uint8Array } {
  const writer = new ByteWriter();
  switch (message.kind) {
    case 'status':
      writeStatus(writer, message);
      return { kind: pbftFrameKinds.status, bytes: writer.finish() };
    case 'checkpoint':
    case 'view-change':
    case 'new-view':
      writeBody(writer, message);
      writeProof(writer, message.proof);
      return { kind: signedFrameKinds[message.kind], bytes: writer.finish() };
    case 'decided':
      writer.u64(message.sequence).digest(message.digest);
      return { kind: pbftFrameKinds.decided, bytes: writer.finish() };
    case 'proposal-request':
      writer.u64(message.sequence).digest(message.digest);
      return { kind: pbftFrameKinds.proposalRequest, bytes: writer.finish() };
    case 'proposal-response':
      writeProposal(writer, message.proposal);
      return { kind: pbftFrameKinds.proposalResponse, bytes: writer.finish() };
    case 'view-change-request':
      writer.u32(message.replica).digest(message.digest);
      return { kind: pbftFrameKinds.viewChangeRequest, bytes: writer.finish() };
    case 'stable-checkpoint':
      writeCertificate(writer, message.certificate);
      return { kind: pbftFrameKinds.stableCheckpoint, bytes: writer.finish() };
  }
}

const signedFrameKinds = {
  checkpoint: pbftFrameKinds.checkpoint,
  'view-change': pbftFrameKinds.viewChange,
  'new-view': pbftFrameKinds.newView,
} as const;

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
    case pbftFrameKinds.status:
      return readStatus(reader, context);
    case pbftFrameKinds.checkpoint:
      return { kind: 'checkpoint', ...readCheckpointBody(reader), proof: readProof(reader) };
    case pbftFrameKinds.viewChange:
      return readViewChange(reader, context);
    case pbftFrameKinds.newView:
      return readNewView(reader, context);
    case pbftFrameKinds.decided:
      return { kind: 'decided', sequence: reader.u64(), digest: reader.digest() };
    case pbftFrameKinds.proposalRequest:
      return { kind: 'proposal-request', sequence: reader.u64(), digest: reader.digest() };
    case pbftFrameKinds.proposalResponse: {
      const proposal = readProposal(reader, context);
      return { kind: 'proposal-response', proposal, digest: proposalDigest(context, proposal) };
    }
    case pbftFrameKinds.viewChangeRequest:
      return { kind: 'view-change-request', replica: reader.u32(), digest: reader.digest() };
    case pbftFrameKinds.stableCheckpoint:
      return { kind: 'stable-checkpoint', certificate: readCertificate(reader, context.n) };
    default:
      return undefined;
  }
}

/** A pre-prepare consists of the view and the proposal. */
const viewBytes = 4;

export function encodePrePrepare(message: PrePrepare): Uint8Array {
  const writer = new ByteWriter(viewBytes + lengthOf(message.proposal));
  writer.u32(message.view);
  writeProposal(writer, message.proposal);
  return writer.finish();
}

export function decodePrePrepare(context: CodecContext, bytes: Uint8Array): PrePrepare | undefined {
  const reader = new ByteReader(bytes);
  const view = reader.u32();
  const proposal = readProposal(reader, context);
  if (!reader.isComplete()) return undefined;
  // A proposal has one encoding, so the bytes need not be written again.
  const digest = digestOf(context, bytes.subarray(viewBytes));
  return { kind: 'pre-prepare', view, proposal, digest };
}
