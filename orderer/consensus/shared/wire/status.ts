/** The encoding of a status message (pbft/protocol.md §16). */

import type { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { CodecContext } from '../../interface.ts';
import type { Status } from '../message.ts';

export function writeStatus(writer: ByteWriter, message: Status): void {
  writer
    .u32(message.view)
    .u32(message.requestedView)
    .u32(message.suspectedView + 1);
  writer.u64(message.accepted).u64(message.decided).u64(message.certified).u64(message.stable);
  writer
    .u8(message.recovering ? 1 : 0)
    .u8(message.isAwaitingPeerHistory ? 1 : 0)
    .u64(message.clock);
  for (const { view, sequence } of message.lastReceived) writer.u32(view).u64(sequence);
}

export function readStatus(reader: ByteReader, { n }: CodecContext): Status {
  const view = reader.u32();
  const requestedView = reader.u32();
  const suspectedView = reader.u32() - 1;
  const [accepted, decided, certified, stable] = [
    reader.u64(),
    reader.u64(),
    reader.u64(),
    reader.u64(),
  ];
  const [recovering, awaiting] = [reader.u8(), reader.u8()];
  if (recovering > 1 || awaiting > 1 || requestedView < view) reader.invalidate();
  return {
    kind: 'status',
    view,
    requestedView,
    suspectedView,
    accepted,
    decided,
    certified,
    stable,
    recovering: recovering === 1,
    isAwaitingPeerHistory: awaiting === 1,
    clock: reader.u64(),
    lastReceived: Array.from({ length: n }, () => ({ view: reader.u32(), sequence: reader.u64() })),
  };
}
