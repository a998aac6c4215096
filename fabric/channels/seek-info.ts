/** Reads orderer.SeekInfo: which blocks a client of Deliver requests. */

import {
  concat,
  FieldReader,
  getUint,
  messageField,
  uintField,
  wireTypes,
} from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';

export type SeekPosition =
  | { readonly kind: 'newest' | 'oldest' | 'next' }
  | { readonly kind: 'specified'; readonly number: number }
  /** A message without a position. */
  | { readonly kind: 'none' };

export type SeekInfo = {
  /** Undefined if the field is absent. */
  readonly start: SeekPosition | undefined;
  readonly stop: SeekPosition | undefined;
  /** True: respond with NOT_FOUND to a request for a block that does not exist yet. */
  readonly failsIfNotReady: boolean;
  /** True: deliver blocks even if the channel has failed. */
  readonly isBestEffort: boolean;
  /** True: leave out the envelopes, except in config blocks. */
  readonly wantsHeaders: boolean;
};

/** Undefined if the message is malformed. */
export function readSeekInfo(message: Uint8Array): SeekInfo | undefined {
  const positions: (SeekPosition | undefined)[] = [];
  const numbers = [0, 0, 0, 0, 0, 0];
  const { start, stop, behavior, errorResponse, contentType } = proto.SeekInfo;
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    const { number, wireType, value } = reader;
    if (number <= stop && wireType === wireTypes.bytes) {
      const position = readPosition(reader.view);
      if (position === undefined) return undefined;
      positions[number] = position;
    } else if (number <= contentType && wireType === wireTypes.varint) numbers[number] = value;
  }
  if (!reader.isFinished) return undefined;
  return {
    start: positions[start],
    stop: positions[stop],
    failsIfNotReady: numbers[behavior] === 1,
    isBestEffort: numbers[errorResponse] === 1,
    wantsHeaders: numbers[contentType] === 1,
  };
}

function readPosition(message: Uint8Array): SeekPosition | undefined {
  let position: SeekPosition = { kind: 'none' };
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.wireType !== wireTypes.bytes) continue;
    if (reader.number === proto.SeekPosition.newest) position = { kind: 'newest' };
    else if (reader.number === proto.SeekPosition.oldest) position = { kind: 'oldest' };
    else if (reader.number === proto.SeekPosition.specified)
      position = { kind: 'specified', number: getUint(reader.view, proto.SeekSpecified.number) };
    else if (reader.number === proto.SeekPosition.nextCommit) position = { kind: 'next' };
  }
  return reader.isFinished ? position : undefined;
}

/** The first or the last block of a request. */
export type SeekBound = 'newest' | number;

/** Encodes the start and the stop of an orderer.SeekInfo. Its other fields may be appended. */
export function encodeSeekRange(start: SeekBound, stop: SeekBound): Uint8Array {
  const position = (bound: SeekBound): Uint8Array =>
    bound === 'newest'
      ? messageField(proto.SeekPosition.newest)
      : messageField(proto.SeekPosition.specified, uintField(proto.SeekSpecified.number, bound));
  return concat([
    messageField(proto.SeekInfo.start, position(start)),
    messageField(proto.SeekInfo.stop, position(stop)),
  ]);
}

export type SeekRange = { readonly start: number; readonly stop: number };

/** Number of the last block, or the status for a range that does not exist. */
export function resolveRange({ start, stop }: SeekInfo, height: number): SeekRange | 400 | 404 {
  if (start === undefined || stop === undefined) return 400;
  if (height === 0) return 404; // the channel is being joined
  const first = resolveStart(start, height);
  if (first === undefined || first > height) return 404;
  switch (stop.kind) {
    case 'oldest':
      return { start: first, stop: first };
    case 'newest':
      return { start: first, stop: start.kind === 'newest' ? first : height - 1 };
    case 'specified':
      return stop.number < first ? 400 : { start: first, stop: stop.number };
    case 'next':
    case 'none':
      // As Fabric does it: the stream ends after block 0, and otherwise never.
      return { start: first, stop: 0 };
    default:
      return stop satisfies never;
  }
}

function resolveStart(start: SeekPosition, height: number): number | undefined {
  switch (start.kind) {
    case 'oldest':
      return 0;
    case 'newest':
      return height - 1;
    case 'next':
      return height;
    case 'specified':
      return start.number;
    case 'none':
      return undefined;
    default:
      return start satisfies never;
  }
}
