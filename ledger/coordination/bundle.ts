/**
 * What gateways of the coordination service write into the chain, as far as orderers read it when they prune.
 * A *bundle* is the data of one envelope:
 *
 *     "VZK1" · gateway long · number long · height long · clock long · operations
 *     operation: length int · kind byte · session long · fields of its kind
 */
import { JuteReader, type JuteWriter } from './jute.ts';

/** Each bundle begins with this. */
export const bundlePrefix = Buffer.from('VZK1');
const magic = bundlePrefix.readInt32BE();
export const bundleHeaderBytes = 36;

export type BundleHeader = {
  /** A random number that the gateway draws at its start. */
  readonly gateway: number;
  /** Ascending for each gateway. */
  readonly number: number;
  /** Number of blocks that the gateway had applied. */
  readonly height: number;
  /** The gateway's wall clock, ms. */
  readonly clockMs: number;
};

export type Bundle = BundleHeader & { readonly operations: readonly Uint8Array[] };

export function writeBundleHeader(writer: JuteWriter, header: BundleHeader): JuteWriter {
  writer.int(magic).long(header.gateway).long(header.number);
  return writer.long(header.height).long(header.clockMs);
}

/** Undefined for other data. */
export function parseBundle(data: Uint8Array): Bundle | undefined {
  const reader = new JuteReader(data);
  if (reader.int() !== magic) return undefined;
  const numbers = [reader.long(), reader.long(), reader.long(), reader.long()] as const;
  const operations: Uint8Array[] = [];
  while (reader.isValid && reader.remaining > 0) operations.push(reader.buffer());
  if (!reader.isValid || !numbers.every(Number.isSafeInteger)) return undefined;
  const [gateway, number, height, clockMs] = numbers;
  return { gateway, number, height, clockMs, operations };
}

/** A part of the file of a snapshot. */
export type SnapshotPiece = {
  /** The first block that the snapshot lacks. */
  readonly height: number;
  readonly index: number;
  /** Of the snapshot, in its last piece. Empty in the others. */
  readonly digest: Uint8Array;
  readonly bytes: Uint8Array;
};

/** The first byte of an operation that holds a piece. */
export const snapshotPieceKind = 11;

export function writeSnapshotPiece(writer: JuteWriter, piece: SnapshotPiece): void {
  writer.long(piece.height).int(piece.index).buffer(piece.digest).raw(piece.bytes);
}

export const readSnapshotPiece = (reader: JuteReader): SnapshotPiece => ({
  height: reader.long(),
  index: reader.int(),
  digest: reader.buffer(),
  bytes: reader.rest(),
});

/** Undefined if the operation is of another kind, or malformed. */
export function parseSnapshotPiece(operation: Uint8Array): SnapshotPiece | undefined {
  const reader = new JuteReader(operation);
  if (reader.byte() !== snapshotPieceKind) return undefined;
  reader.long(); // the session
  const piece = readSnapshotPiece(reader);
  return reader.isValid ? piece : undefined;
}
