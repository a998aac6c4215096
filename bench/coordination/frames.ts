/** The requests of a bench in ZooKeeper's protocol. The connection numbers them. */

import {
  anyVersion,
  createFlags,
  opcodes,
  openAcl,
  writeAcl,
  writeEndOfParts,
  writePartHeader,
  xids,
} from '../../coordination/wire/protocol.ts';
import { JuteWriter } from '../../ledger/coordination/jute.ts';

export const createData = (bytes: number): Buffer => Buffer.alloc(bytes, 'verbatim ');

/** The data of locks and of the large tree, and by default of all other nodes. */
export const nodeData = createData(100);

export function encodeRequest(opcode: number, writeBody?: (writer: JuteWriter) => unknown): Buffer {
  const writer = new JuteWriter();
  const frame = writer.beginSized();
  writer.int(opcode === opcodes.ping ? xids.ping : 0).int(opcode);
  writeBody?.(writer);
  return writer.endSized(frame).finish();
}

const writeCreate = (
  writer: JuteWriter,
  path: string,
  flags: number,
  data = nodeData,
): JuteWriter => writeAcl(writer.text(path).buffer(data), openAcl).int(flags);

export const encodeSync = (path: string): Buffer =>
  encodeRequest(opcodes.sync, (writer) => writer.text(path));

export const encodeCreate = (
  path: string,
  flags: number = createFlags.persistent,
  data = nodeData,
): Buffer => encodeRequest(opcodes.create, (writer) => writeCreate(writer, path, flags, data));

/** One `multi` that creates all these nodes. */
export const encodeCreates = (paths: readonly string[]): Buffer =>
  encodeRequest(opcodes.multi, (writer) => {
    for (const path of paths)
      writeCreate(writePartHeader(writer, opcodes.create, -1), path, createFlags.persistent);
    writeEndOfParts(writer);
  });

export const encodeGetData = (path: string, isWatched = false): Buffer =>
  encodeRequest(opcodes.getData, (writer) => writer.text(path).bool(isWatched));

export const encodeSetData = (path: string, data: Uint8Array): Buffer =>
  encodeRequest(opcodes.setData, (writer) => writer.text(path).buffer(data).int(anyVersion));
