/**
 * Encodes and decodes the messages of the two-phase protocol (protocol.md §8). Each message has exactly
 * one valid encoding.
 */

import { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { CodecContext, MessageCodec, VoteCodec } from '../../interface.ts';
import {
  readCertificate,
  readCheckpointBody,
  readProof,
  writeCertificate,
  writeCheckpointBody,
  writeProof,
} from '../../shared/wire/checkpoints.ts';
import { readStatus, writeStatus } from '../../shared/wire/status.ts';
import type { Message, ProposalMessage, ReportMessage } from '../message.ts';
import {
  linkBytes,
  readLink,
  readReport,
  readReports,
  reportBytes,
  writeLink,
  writeReport,
  writeReports,
} from './fields.ts';

/** The stages have other numbers (`encoding/frame-kinds.ts`). */
export const twoPhaseFrameKinds = {
  status: 6,
  checkpoint: 8,
  'stable-checkpoint': 25,
  'link-request': 27,
  link: 28,
  proof: 29,
} as const;

/** The first byte of a message in the proposal ring. */
const ringKinds = { proposal: 1, report: 2 } as const;

type RingMessage = ProposalMessage | ReportMessage;
type FrameMessage = Exclude<Message, RingMessage>;

export const messageCodec: MessageCodec<Message> = {
  laneOf: ({ kind }) => (kind === 'proposal' || kind === 'report' ? 'proposal' : 'frame'),
  encodeProposal: encodeForRing,
  decodeProposal: decodeFromRing,
  encodeFrame,
  decodeFrame(context, kind, bytes) {
    const reader = new ByteReader(bytes);
    const message = readFrame(context, kind, reader);
    return reader.isComplete() ? message : undefined;
  },
};

function noRegisters(): never {
  throw new Error('the two-phase protocol has no vote registers');
}

/**
 * A report does not fit into a register, so the sections of votes stay empty. The board has them
 * nevertheless, as in PBFT: an earlier version takes the channel for a `byzantine` one, and with another
 * number of registers its handshake would fail before the versions are compared, without a reason.
 */
export const voteCodec: VoteCodec<Message> = {
  sections: 2,
  registerBytes: 48,
  indexOf: noRegisters,
  encode: noRegisters,
  decode: () => undefined,
};

function encodeForRing(message: RingMessage): Uint8Array {
  if (message.kind === 'report') {
    const { report } = message;
    return writeReport(
      new ByteWriter(1 + reportBytes(report)).u8(ringKinds.report),
      report,
    ).finish();
  }
  const { view, link } = message;
  const writer = new ByteWriter(1 + 4 + linkBytes(link));
  return writeLink(writer.u8(ringKinds.proposal).u32(view), link).finish();
}

function decodeFromRing(context: CodecContext, bytes: Uint8Array): RingMessage | undefined {
  const reader = new ByteReader(bytes);
  switch (reader.u8()) {
    case ringKinds.proposal: {
      const view = reader.u32();
      const link = readLink(reader, context);
      return link && { kind: 'proposal', view, link };
    }
    case ringKinds.report: {
      const report = readReport(reader, context);
      return reader.isComplete() ? { kind: 'report', report } : undefined;
    }
    default:
      return undefined;
  }
}

function encodeFrame(message: FrameMessage): { kind: number; bytes: Uint8Array } {
  const writer = new ByteWriter();
  switch (message.kind) {
    case 'status':
      writeStatus(writer, message);
      writer.u8(message.lacksCounter === true ? 1 : 0);
      break;
    case 'checkpoint':
      writeCheckpointBody(writer, message);
      writeProof(writer, message.proof);
      break;
    case 'stable-checkpoint':
      writeCertificate(writer, message.certificate);
      break;
    case 'link-request':
      writer.u64(message.sequence).digest(message.head).u64(message.above);
      break;
    case 'link':
      writeLink(writer, message.link);
      break;
    case 'proof':
      writeReports(writer, message.reports);
      break;
    default:
      message satisfies never;
  }
  return { kind: twoPhaseFrameKinds[message.kind], bytes: writer.finish() };
}

function readFrame(
  context: CodecContext,
  kind: number,
  reader: ByteReader,
): FrameMessage | undefined {
  switch (kind) {
    case twoPhaseFrameKinds.status: {
      const status = readStatus(reader, context);
      const lacksCounter = reader.u8();
      if (lacksCounter > 1) return undefined;
      return lacksCounter === 1 ? { ...status, lacksCounter: true } : status;
    }
    case twoPhaseFrameKinds.checkpoint:
      return { kind: 'checkpoint', ...readCheckpointBody(reader), proof: readProof(reader) };
    case twoPhaseFrameKinds['stable-checkpoint']:
      return { kind: 'stable-checkpoint', certificate: readCertificate(reader, context.n) };
    case twoPhaseFrameKinds['link-request']:
      return {
        kind: 'link-request',
        sequence: reader.u64(),
        head: reader.digest(),
        above: reader.u64(),
      };
    case twoPhaseFrameKinds.link: {
      const link = readLink(reader, context);
      return link && { kind: 'link', link };
    }
    case twoPhaseFrameKinds.proof:
      return { kind: 'proof', reports: readReports(reader, context) };
    default:
      return undefined;
  }
}
