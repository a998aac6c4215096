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

/** A number is that of a block. `none` stands for a message without a position. */
type SeekPosition = 'newest' | 'oldest' | 'next' | 'none' | number;

export type SeekInfo = Readonly<NonNullable<ReturnType<typeof readSeekInfo>>>;

/** Undefined if the message is malformed. */
export function readSeekInfo(message: Uint8Array) {
  const positions: (SeekPosition | undefined)[] = [];
  const { start, stop, behavior, errorResponse, contentType } = proto.SeekInfo;
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.number > stop || reader.wireType !== wireTypes.bytes) continue;
    positions[reader.number] = readPosition(reader.view);
    if (positions[reader.number] === undefined) return undefined;
  }
  if (!reader.isFinished) return undefined;
  return {
    /** Undefined if the field is absent. */
    start: positions[start],
    stop: positions[stop],
    /** True: respond with NOT_FOUND to a request for a block that does not exist yet. */
    failsIfNotReady: getUint(message, behavior) === 1,
    /** True: deliver blocks even if the channel has failed. */
    isBestEffort: getUint(message, errorResponse) === 1,
    /** True: leave out the envelopes, except in config blocks. */
    wantsHeaders: getUint(message, contentType) === 1,
  };
}

function readPosition(message: Uint8Array): SeekPosition | undefined {
  const { newest, oldest, specified, nextCommit } = proto.SeekPosition;
  let position: SeekPosition = 'none';
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.wireType !== wireTypes.bytes) continue;
    if (reader.number === newest) position = 'newest';
    else if (reader.number === oldest) position = 'oldest';
    else if (reader.number === specified)
      position = getUint(reader.view, proto.SeekSpecified.number);
    else if (reader.number === nextCommit) position = 'next';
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

type SeekRange = { readonly start: number; readonly stop: number };

/** The numbers of the first and the last block, or the status for a range that does not exist. */
export function resolveRange({ start, stop }: SeekInfo, height: number): SeekRange | 400 | 404 {
  if (start === undefined || stop === undefined) return 400;
  if (height === 0) return 404; // the channel is being joined
  if (start === 'none') return 404;
  const first =
    typeof start === 'number' ? start : { oldest: 0, newest: height - 1, next: height }[start];
  if (first > height) return 404;
  if (typeof stop === 'number') return stop < first ? 400 : { start: first, stop };
  // With `next` and `none`, Fabric ends the stream after block 0, and otherwise never.
  return { start: first, stop: { oldest: first, newest: height - 1, next: 0, none: 0 }[stop] };
}
