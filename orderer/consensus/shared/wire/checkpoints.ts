/** The encoding of checkpoints and their certificates (pbft/protocol.md §16). */

import { ByteReader, ByteWriter, fromHex, toHex } from '../../../encoding/bytes.ts';
import type { CodecContext } from '../../interface.ts';
import type { ChainPoint, CheckpointCertificate } from '../../types.ts';

const proofBytesMax = 128;

/** The signed bytes of every message begin with its kind and the epoch. Its body follows. */
export function beginSignedBody(context: CodecContext, kind: string): ByteWriter {
  return new ByteWriter(1024).text(`verbatim/${kind}/1`).raw(context.epoch);
}

export function writeCheckpointBody(writer: ByteWriter, checkpoint: ChainPoint): void {
  writer
    .u64(checkpoint.sequence)
    .u64(checkpoint.height)
    .digest(checkpoint.tip)
    .digest(checkpoint.state);
}

export function readCheckpointBody(reader: ByteReader): ChainPoint {
  return {
    sequence: reader.u64(),
    height: reader.u64(),
    tip: reader.digest(),
    state: reader.digest(),
  };
}

export function writeProof(writer: ByteWriter, proof: string): void {
  const bytes = fromHex(proof);
  writer.u16(bytes.length).raw(bytes);
}

export function readProof(reader: ByteReader): string {
  const length = reader.u16();
  if (length > proofBytesMax) reader.invalidate();
  return toHex(reader.raw(Math.min(length, proofBytesMax)));
}

export function writeCertificate(writer: ByteWriter, certificate: CheckpointCertificate): void {
  writeCheckpointBody(writer, certificate);
  writer.u32(certificate.signatures.length);
  for (const { replica, proof } of certificate.signatures) {
    writer.u32(replica);
    writeProof(writer, proof);
  }
}

export function readCertificate(reader: ByteReader, n: number): CheckpointCertificate {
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
