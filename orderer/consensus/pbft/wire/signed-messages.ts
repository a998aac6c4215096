/**
 * The encoding of view-changes and new-views (protocol.md §16). A
 * signed message consists of a *body*, which is signed and hashed, and a proof.
 */

import { type ByteReader, type ByteWriter, toHex } from '../../../encoding/bytes.ts';
import type { CodecContext } from '../../interface.ts';
import {
  beginSignedBody,
  readCertificate,
  readProof,
  writeCertificate,
  writeCheckpointBody,
} from '../../shared/wire/checkpoints.ts';
import type { Digest } from '../../types.ts';
import type { Entry, NewView, SignedMessage, ViewChange } from '../message.ts';

const entryBytes = 44;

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
export function signedBody(context: CodecContext, message: SignedMessage): Uint8Array {
  const writer = beginSignedBody(context, message.kind);
  writeBody(writer, message);
  return writer.finish();
}

export function writeBody(writer: ByteWriter, message: SignedMessage): void {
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

export function readViewChange(reader: ByteReader, context: CodecContext): ViewChange {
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

export function readNewView(reader: ByteReader, context: CodecContext): NewView {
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
