/**
 * The bytes of calls and answers on a stream. `README.md` has the numbers and arguments of the calls.
 *
 *     request  number of the call u8 · channel text, printable and without spaces · arguments
 *     answer   0 · key 32 · instance 24 · option of the epoch's number · option of the user id
 *              or 1 · report
 *              or 2 · refusal u8
 *
 * An *option* is the byte 0, or the byte 1 and a u64. Digests have 32 bytes, and `report.ts` defines the other types.
 */
import { FieldReader, FieldWriter } from './fields.ts';
import {
  type CounterAnswer,
  type CounterCall,
  type CounterEpoch,
  channelNameBytesMax,
  digestBytes,
  digestsMax,
  instanceBytes,
  keyBytes,
  membersMax,
  type RefusalCode,
  refusalCauses,
} from './interface.ts';
import { readReport, signedReportBytes, writeEpoch, writeReport } from './report.ts';

export type CounterRequest = { readonly channel: string; readonly call: CounterCall };

/** The longest request is a `propose`, and the longest answer a report. */
export const requestBytesMax = 2 + channelNameBytesMax + 4 + digestsMax * digestBytes;
export const answerBytesMax = 1 + signedReportBytes;
const lengthBytes = 4;

/** The position in each list is the number on the wire. */
const callKinds = [
  'identify',
  'renew',
  'open',
  'report',
  'propose',
  'accept',
  'leave',
  'lead',
] as const satisfies CounterCall['kind'][];
const answerKinds = ['identity', 'report', 'refusal'] as const satisfies CounterAnswer['kind'][];
const refusalCodes = Object.keys(refusalCauses) as RefusalCode[];

/** True for 1 to 255 printable ASCII characters without spaces. */
export const isChannelName = (name: string): boolean =>
  name.length <= channelNameBytesMax && /^[!-~]+$/.test(name);

export function encodeRequest({ channel, call }: CounterRequest): Uint8Array {
  const writer = new FieldWriter().u8(callKinds.indexOf(call.kind)).text(channel);
  switch (call.kind) {
    case 'identify':
    case 'renew':
    case 'report':
      return writer.finish();
    case 'open':
      return writeEpoch(writer, call.epoch).finish();
    case 'propose':
      writer.u32(call.digests.length);
      for (const digest of call.digests) writer.hex(digest, digestBytes);
      return writer.finish();
    case 'accept':
      return writeReport(writer, call.report).finish();
    case 'leave':
      return writer.u32(call.view).finish();
    case 'lead':
      writer.u32(call.view).u32(call.reports.length);
      for (const report of call.reports) writeReport(writer, report);
      return writer.finish();
    default:
      return call satisfies never;
  }
}

/** The bytes come from a host that may be Byzantine. Undefined unless they are exactly one request. */
export function decodeRequest(bytes: Uint8Array): CounterRequest | undefined {
  const reader = new FieldReader(bytes);
  const kind = callKinds[reader.u8()];
  const channel = reader.text();
  if (kind === undefined || !isChannelName(channel)) return undefined;
  const call = readCall(reader, kind);
  return reader.isComplete ? { channel, call } : undefined;
}

function readCall(reader: FieldReader, kind: CounterCall['kind']): CounterCall {
  switch (kind) {
    case 'identify':
    case 'renew':
    case 'report':
      return { kind };
    case 'open':
      return { kind, epoch: readEpoch(reader) };
    case 'propose':
      return { kind, digests: reader.list(digestsMax, () => reader.hex(digestBytes)) };
    case 'accept':
      return { kind, report: readReport(reader) };
    case 'leave':
      return { kind, view: reader.u32() };
    case 'lead':
      return {
        kind,
        view: reader.u32(),
        reports: reader.list(membersMax, () => readReport(reader)),
      };
    default:
      return kind satisfies never;
  }
}

function readEpoch(reader: FieldReader): CounterEpoch {
  return {
    channel: reader.text(),
    number: reader.u64(),
    id: reader.hex(digestBytes),
    sequence: reader.u64(),
    members: reader.list(membersMax, () => ({
      key: reader.hex(keyBytes),
      instance: reader.hex(instanceBytes),
    })),
  };
}

export function encodeAnswer(answer: CounterAnswer): Uint8Array {
  const writer = new FieldWriter().u8(answerKinds.indexOf(answer.kind));
  switch (answer.kind) {
    case 'identity': {
      const { key, instance, epochNumber, userId } = answer.identity;
      writer.hex(key, keyBytes).hex(instance, instanceBytes);
      for (const value of [epochNumber, userId]) {
        if (value === undefined) writer.u8(0);
        else writer.u8(1).u64(value);
      }
      return writer.finish();
    }
    case 'report':
      return writeReport(writer, answer.report).finish();
    case 'refusal':
      return writer.u8(refusalCodes.indexOf(answer.code)).finish();
    default:
      return answer satisfies never;
  }
}

/** Undefined unless the bytes are exactly one answer. */
export function decodeAnswer(bytes: Uint8Array): CounterAnswer | undefined {
  const reader = new FieldReader(bytes);
  const answer = readAnswer(reader);
  return reader.isComplete ? answer : undefined;
}

function readAnswer(reader: FieldReader): CounterAnswer | undefined {
  const kind = answerKinds[reader.u8()];
  switch (kind) {
    case undefined:
      return undefined;
    case 'identity': {
      const identity = {
        key: reader.hex(keyBytes),
        instance: reader.hex(instanceBytes),
        epochNumber: reader.flag() ? reader.u64() : undefined,
        userId: reader.flag() ? reader.u64() : undefined,
      };
      return { kind, identity };
    }
    case 'report':
      return { kind, report: readReport(reader) };
    case 'refusal': {
      const code = refusalCodes[reader.u8()];
      return code && { kind, code };
    }
    default:
      return kind satisfies never;
  }
}

/** The message with its length before it. */
export function frameOf(message: Uint8Array): Uint8Array {
  return concatenate(new FieldWriter().u32(message.length).finish(), message);
}

/** Collects one frame at a time: neither side sends a second one before the other has responded. */
export class FrameReader {
  readonly #messageBytesMax: number;
  #bytes: Uint8Array = new Uint8Array(0);

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
  }

  /** Returns the message if this chunk ends it. After `invalid` the stream must be closed. */
  add(chunk: Uint8Array): Uint8Array | 'incomplete' | 'invalid' {
    const bytes = this.#bytes.length === 0 ? chunk : concatenate(this.#bytes, chunk);
    const length = bytes.length < lengthBytes ? 0 : new FieldReader(bytes).u32();
    if (length > this.#messageBytesMax || bytes.length > lengthBytes + length) return 'invalid';
    const isComplete = bytes.length === lengthBytes + length;
    this.#bytes = isComplete ? new Uint8Array(0) : bytes;
    return isComplete ? bytes.subarray(lengthBytes) : 'incomplete';
  }
}

function concatenate(first: Uint8Array, second: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(first.length + second.length);
  bytes.set(first);
  bytes.set(second, first.length);
  return bytes;
}
