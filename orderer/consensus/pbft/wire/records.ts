/**
 * The kinds of journal records, and the encoding of those that the core persists (`persist` in
 * `consensus/effect.ts`). The other kinds are written and read by the stages.
 */

import { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { CoreRecord } from '../effect.ts';
import {
  type CodecContext,
  decodeCertificate,
  decodeFrame,
  decodePrePrepare,
  encodeCertificate,
  encodeFrame,
  encodePrePrepare,
  frameKinds,
} from './codec.ts';

export const recordKinds = {
  /** A stored batch, as it is sent. */
  batch: 1,
  prePrepared: 2,
  prepared: 3,
  viewChange: 4,
  newView: 5,
  stable: 6,
  recovering: 7,
  /** The channel state after a checkpoint. Precedes the checkpoint's `stable` record. */
  state: 8,
  /** The config block that begins an epoch. All records before it are void. */
  epochStart: 9,
  /** The same block again, written before the `epochStart` record is trimmed. */
  epochRepeated: 10,
  learned: 11,
} as const;

export type EncodedRecord = {
  readonly kind: number;
  readonly sequence: number;
  readonly view: number;
  readonly bytes: Uint8Array;
};

const emptyBytes = new Uint8Array(0);

/**
 * `sequence` is 0 if a record does not belong to a sequence. Before trimming, `JournalCompactor`
 * writes the newest of these again.
 */
export function encodeRecord(record: CoreRecord): EncodedRecord {
  switch (record.kind) {
    case 'pre-prepared': {
      const { view, proposal, digest } = record;
      const bytes = encodePrePrepare({ kind: 'pre-prepare', view, proposal, digest });
      return { kind: recordKinds.prePrepared, sequence: proposal.sequence, view, bytes };
    }
    case 'prepared': {
      const bytes = new ByteWriter(32).digest(record.digest).finish();
      return { kind: recordKinds.prepared, sequence: record.sequence, view: record.view, bytes };
    }
    case 'view': {
      const kind =
        record.message.kind === 'view-change' ? recordKinds.viewChange : recordKinds.newView;
      const { bytes } = encodeFrame(record.message);
      return { kind, sequence: 0, view: record.message.view, bytes };
    }
    case 'stable': {
      const { certificate } = record;
      const bytes = encodeCertificate(certificate);
      return { kind: recordKinds.stable, sequence: certificate.sequence, view: 0, bytes };
    }
    case 'learned':
      return { kind: recordKinds.learned, sequence: record.sequence, view: 0, bytes: emptyBytes };
    case 'recovering':
      return { kind: recordKinds.recovering, sequence: 0, view: 0, bytes: emptyBytes };
  }
}

/**
 * Undefined for a record of the stages, or if the bytes are invalid. Since the journal checks its
 * records, the latter is a bug.
 */
export function decodeRecord(context: CodecContext, record: EncodedRecord): CoreRecord | undefined {
  const { kind, sequence, view, bytes } = record;
  switch (kind) {
    case recordKinds.prePrepared: {
      const message = decodePrePrepare(context, bytes);
      if (message === undefined) return undefined;
      return { kind: 'pre-prepared', view, proposal: message.proposal, digest: message.digest };
    }
    case recordKinds.prepared:
      return { kind: 'prepared', view, sequence, digest: new ByteReader(bytes).digest() };
    case recordKinds.viewChange:
    case recordKinds.newView: {
      const frameKind =
        kind === recordKinds.viewChange ? frameKinds.viewChange : frameKinds.newView;
      const message = decodeFrame(context, frameKind, bytes);
      if (message?.kind !== 'view-change' && message?.kind !== 'new-view') return undefined;
      return { kind: 'view', message };
    }
    case recordKinds.stable: {
      const certificate = decodeCertificate(context.n, bytes);
      return certificate === undefined ? undefined : { kind: 'stable', certificate };
    }
    case recordKinds.learned:
      return { kind: 'learned', sequence };
    case recordKinds.recovering:
      return { kind: 'recovering' };
    default:
      return undefined;
  }
}
