/** The encoding of the records that the two-phase protocol persists (`CoreRecord`). */

import { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { CodecContext, EncodedRecord, RecordCodec } from '../../interface.ts';
import { decodeCommonRecord, encodeCommonRecord } from '../../shared/wire/records.ts';
import type { CoreRecord } from '../message.ts';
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

/** The stages and the records of every protocol have other numbers (`encoding/record-kinds.ts`). */
export const twoPhaseRecordKinds = { link: 14, proof: 15, view: 16, vote: 17 } as const;

export const recordCodec: RecordCodec<CoreRecord> = {
  encode,
  decode,
  isOfSequence: (kind) => kind === twoPhaseRecordKinds.link || kind === twoPhaseRecordKinds.proof,
  changesView: ({ kind }) => kind === 'view',
};

/** A report belongs to no sequence. Before trimming, `JournalCompactor` writes the newest one again. */
function encode(record: CoreRecord): EncodedRecord {
  switch (record.kind) {
    case 'link': {
      const { link } = record;
      const bytes = writeLink(new ByteWriter(linkBytes(link)), link).finish();
      return { kind: twoPhaseRecordKinds.link, sequence: link.proposal.sequence, view: 0, bytes };
    }
    case 'proof': {
      let sequence = Number.MAX_SAFE_INTEGER;
      for (const report of record.reports) sequence = Math.min(sequence, report.sequence);
      const bytes = writeReports(new ByteWriter(), record.reports).finish();
      return { kind: twoPhaseRecordKinds.proof, sequence, view: 0, bytes };
    }
    case 'view':
    case 'vote': {
      const { kind, report } = record;
      const bytes = writeReport(new ByteWriter(reportBytes(report)), report).finish();
      return { kind: twoPhaseRecordKinds[kind], sequence: 0, view: report.view, bytes };
    }
    default:
      return encodeCommonRecord(record);
  }
}

/**
 * Undefined for a record of the stages, or if the bytes are invalid. Since the journal checks its
 * records, the latter is a bug.
 */
function decode(context: CodecContext, record: EncodedRecord): CoreRecord | undefined {
  const reader = new ByteReader(record.bytes);
  switch (record.kind) {
    case twoPhaseRecordKinds.link: {
      const link = readLink(reader, context);
      return link && { kind: 'link', link };
    }
    case twoPhaseRecordKinds.proof: {
      const reports = readReports(reader, context);
      return reader.isComplete() ? { kind: 'proof', reports } : undefined;
    }
    case twoPhaseRecordKinds.view:
    case twoPhaseRecordKinds.vote: {
      const kind = record.kind === twoPhaseRecordKinds.view ? 'view' : 'vote';
      const report = readReport(reader, context);
      return reader.isComplete() ? { kind, report } : undefined;
    }
    default:
      return decodeCommonRecord(context, record);
  }
}
