/** The encoding of the records that every protocol persists (`CommonRecord`). */

import { recordKinds } from '../../../encoding/record-kinds.ts';
import type { CommonRecord } from '../../effect.ts';
import type { CodecContext, EncodedRecord } from '../../interface.ts';
import { decodeCertificate, encodeCertificate } from './checkpoints.ts';

export function encodeCommonRecord(record: CommonRecord): EncodedRecord {
  if (record.kind === 'recovering')
    return { kind: recordKinds.recovering, sequence: 0, view: 0, bytes: new Uint8Array(0) };
  if (record.kind === 'suspicion')
    return {
      kind: recordKinds.suspicion,
      sequence: 0,
      view: record.view + 1,
      bytes: new Uint8Array(0),
    };
  const { certificate } = record;
  const bytes = encodeCertificate(certificate);
  return { kind: recordKinds.stable, sequence: certificate.sequence, view: 0, bytes };
}

/** Undefined for a record of another kind, or if the bytes are invalid. */
export function decodeCommonRecord(
  context: CodecContext,
  { kind, view, bytes }: EncodedRecord,
): CommonRecord | undefined {
  if (kind === recordKinds.recovering) return { kind: 'recovering' };
  if (kind === recordKinds.suspicion) return { kind: 'suspicion', view: view - 1 };
  const certificate = kind === recordKinds.stable ? decodeCertificate(context.n, bytes) : undefined;
  return certificate === undefined ? undefined : { kind: 'stable', certificate };
}
