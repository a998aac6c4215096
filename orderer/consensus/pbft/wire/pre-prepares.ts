/** The encoding of a pre-prepare: the view, then the proposal (protocol.md §16). */

import { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { CodecContext } from '../../interface.ts';
import { digestOf, lengthOf, readProposal, writeProposal } from '../../shared/wire/proposals.ts';
import type { PrePrepare } from '../message.ts';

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
