/** The encoding of the records that PBFT persists (`CoreRecord`). */

import { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { CodecContext, EncodedRecord } from '../../interface.ts';
import { decodeCommonRecord, encodeCommonRecord } from '../../shared/wire/records.ts';
import type { CoreRecord } from '../message.ts';
import {
  decodeFrame,
  decodePrePrepare,
  encodeFrame,
  encodePrePrepare,
  pbftFrameKinds,
} from './codec.ts';

/** The stages and the records of every protocol have other numbers (`encoding/record-kinds.ts`). */
export const pbftRecordKinds = {
  prePrepared: 2,
  prepared: 3,
  viewChange: 4,
  newView: 5,
  learned: 11,
} as const;

export const isOfSequence = (kind: number): boolean =>
  kind === pbftRecordKinds.prePrepared ||
  kind === pbftRecordKinds.prepared ||
  kind === pbftRecordKinds.learned;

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
      return { kind: pbftRecordKinds.prePrepared, sequence: proposal.sequence, view, bytes };
    }
    case 'prepared': {
      const bytes = new ByteWriter(32).digest(record.digest).finish();
      return {
        kind: pbftRecordKinds.prepared,
        sequence: record.sequence,
        view: record.view,
        bytes,
      };
    }
    case 'view': {
      const kind =
        record.message.kind === 'view-change'
          ? pbftRecordKinds.viewChange
          : pbftRecordKinds.newView;
      const { bytes } = encodeFrame(record.message);
      return { kind, sequence: 0, view: record.message.view, bytes };
    }
    case 'learned': {
      const { sequence, proposal } = record;
      const bytes =
        proposal && encodePrePrepare({ kind: 'pre-prepare', view: 0, proposal, digest: '' });
      return { kind: pbftRecordKinds.learned, sequence, view: 0, bytes: bytes ?? emptyBytes };
    }
    default:
      return encodeCommonRecord(record);
  }
}

/**
 * Undefined for a record of the stages, or if the bytes are invalid. Since the journal checks its
 * records, the latter is a bug.
 */
export function decodeRecord(context: CodecContext, record: EncodedRecord): CoreRecord | undefined {
  const { kind, sequence, view, bytes } = record;
  switch (kind) {
    case pbftRecordKinds.prePrepared: {
      const message = decodePrePrepare(context, bytes);
      if (message === undefined) return undefined;
      return { kind: 'pre-prepared', view, proposal: message.proposal, digest: message.digest };
    }
    case pbftRecordKinds.prepared:
      return { kind: 'prepared', view, sequence, digest: new ByteReader(bytes).digest() };
    case pbftRecordKinds.viewChange:
    case pbftRecordKinds.newView: {
      const frameKind =
        kind === pbftRecordKinds.viewChange ? pbftFrameKinds.viewChange : pbftFrameKinds.newView;
      const message = decodeFrame(context, frameKind, bytes);
      if (message?.kind !== 'view-change' && message?.kind !== 'new-view') return undefined;
      return { kind: 'view', message };
    }
    case pbftRecordKinds.learned: {
      if (bytes.length === 0) return { kind: 'learned', sequence };
      const message = decodePrePrepare(context, bytes);
      return message && { kind: 'learned', sequence, proposal: message.proposal };
    }
    default:
      return decodeCommonRecord(context, record);
  }
}
