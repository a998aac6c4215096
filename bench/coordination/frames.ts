/** The requests of a bench in ZooKeeper's protocol. The connection numbers them. */
import { JuteWriter } from '../../coordination/wire/jute.ts';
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

/** The data of every node that `verbatim bench coordination` reads, writes or creates. */
export const nodeData: Buffer = Buffer.alloc(100, 'verbatim ');

/** Where a frame has the number of its request. */
export const xidOffset = 4;

function encodeRequest(opcode: number, writeBody?: (writer: JuteWriter) => unknown): Buffer {
  const writer = new JuteWriter();
  const frame = writer.beginSized();
  writer.int(opcode === opcodes.ping ? xids.ping : 0).int(opcode);
  writeBody?.(writer);
  return writer.endSized(frame).finish();
}

const writeCreate = (writer: JuteWriter, path: string, flags: number): JuteWriter =>
  writeAcl(writer.text(path).buffer(nodeData), openAcl).int(flags);

export const encodePing = (): Buffer => encodeRequest(opcodes.ping);

export const encodeCloseSession = (): Buffer => encodeRequest(opcodes.closeSession);

export const encodeSync = (path: string): Buffer =>
  encodeRequest(opcodes.sync, (writer) => writer.text(path));

export const encodeCreate = (path: string, flags: number = createFlags.persistent): Buffer =>
  encodeRequest(opcodes.create, (writer) => writeCreate(writer, path, flags));

/** One `multi` that creates all these nodes. */
export const encodeCreates = (paths: readonly string[]): Buffer =>
  encodeRequest(opcodes.multi, (writer) => {
    for (const path of paths)
      writeCreate(writePartHeader(writer, opcodes.create, -1), path, createFlags.persistent);
    writeEndOfParts(writer);
  });

export const encodeGetData = (path: string, isWatched = false): Buffer =>
  encodeRequest(opcodes.getData, (writer) => writer.text(path).bool(isWatched));

export const encodeSetData = (path: string, data: Uint8Array = nodeData): Buffer =>
  encodeRequest(opcodes.setData, (writer) => writer.text(path).buffer(data).int(anyVersion));
