/** A client that sends any frames to a gRPC connection, over a socket in memory. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Call, CallHandler, Method } from '../../../fabric/grpc/http2/call.ts';
import { CallLimit } from '../../../fabric/grpc/http2/call-limit.ts';
import { Connection, type ConnectionDependencies } from '../../../fabric/grpc/http2/connection.ts';
import { encodeFrameHeader, frameTypes } from '../../../fabric/grpc/http2/frames.ts';
import { encodeHeaders, HeaderDecoder } from '../../../fabric/grpc/http2/headers.ts';
import { defaultLimits } from '../../../fabric/grpc/options.ts';

export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export const frame = (
  type: number,
  flags: number,
  stream: number,
  payload: Uint8Array = Buffer.of(),
): Buffer => Buffer.concat([encodeFrameHeader(type, flags, stream, payload.length), payload]);

export const greeting = Buffer.concat([preface, frame(frameTypes.settings, 0, 0)]);

export const requestHeaders = (path = '/echo'): Record<string, string> => ({
  ':method': 'POST',
  ':scheme': 'http',
  ':path': path,
  'content-type': 'application/grpc',
});

/** HEADERS. The default flag ends the headers, and leaves the stream open. */
export const request = (stream: number, headers = requestHeaders(), flags = 4): Buffer =>
  frame(frameTypes.headers, flags, stream, encodeHeaders(headers));

/** A gRPC message with its prefix. */
export function message(bytes: Uint8Array, compressionFlag = 0): Buffer {
  const prefix = Buffer.of(compressionFlag, 0, 0, 0, 0);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}

export function method(serve: (call: Call) => Partial<CallHandler>): Method {
  const nothing: CallHandler = { onMessage() {}, onHalfClose() {}, onWritable() {}, onClose() {} };
  return {
    serve: (call) => ({ ...nothing, ...serve(call) }),
    onStart: () => () => {},
    onReceived() {},
    onSent() {},
  };
}

export const echo = method((call) => ({
  onMessage: (bytes) => call.write(Buffer.from(bytes)),
  onHalfClose: () => call.end(),
}));

export function dependencies(
  changes: Partial<ConnectionDependencies> = {},
): ConnectionDependencies {
  return {
    methods: new Map([
      ['/echo', echo],
      ['/silent', method(() => ({}))],
    ]),
    callLimit: new CallLimit(defaultLimits),
    hold() {},
    onFault() {},
    now: () => 0,
    limits: {
      receiveBytesMax: 1 << 20,
      sendBytesMax: 1 << 20,
      streamsPerConnectionMax: 10_000,
      connectionTimeoutMs: 60_000,
      keepalive: { clientIntervalMinMs: 60_000, intervalMs: 7_200_000, timeoutMs: 20_000 },
    },
    ...changes,
  };
}

export class RawHttp2Client {
  readonly connection: Connection;
  readonly socket: Duplex;
  /** All that the server has written. */
  readonly written: Buffer[] = [];
  /** False: the server's writes never complete. */
  isReading = true;

  constructor(given = dependencies()) {
    this.socket = new Duplex({
      read() {},
      write: (bytes: Buffer, _encoding, done) => {
        this.written.push(bytes);
        if (this.isReading) done();
      },
    });
    const socket = Object.assign(this.socket, { destroySoon: () => void this.socket.end() });
    this.connection = new Connection(socket as unknown as Socket, given);
  }

  /** Resolves when the server has processed what it is going to. */
  async send(...parts: readonly Buffer[]): Promise<this> {
    const { socket } = this;
    for (const part of parts) socket.push(part);
    do await nextTurn();
    while (socket.readableLength > 0 && socket.writable && !socket.writableNeedDrain);
    await nextTurn();
    return this;
  }

  get frames(): { type: number; flags: number; stream: number; payload: Buffer }[] {
    const bytes = Buffer.concat(this.written);
    const frames = [];
    for (let at = 0; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
      const [type, flags, stream] = [
        bytes.readUInt8(at + 3),
        bytes.readUInt8(at + 4),
        bytes.readUInt32BE(at + 5),
      ];
      frames.push({
        type,
        flags,
        stream,
        payload: bytes.subarray(at + 9, at + 9 + bytes.readUIntBE(at, 3)),
      });
    }
    return frames;
  }

  /** The errors that the server has sent, such as `GOAWAY 1` and `RST_STREAM 5`. */
  get errors(): string[] {
    return this.frames.flatMap(({ type, payload }) => {
      if (type === frameTypes.goAway) return [`GOAWAY ${payload.readUInt32BE(4)}`];
      const isError = type === frameTypes.resetStream && payload.readUInt32BE() !== 0;
      return isError ? [`RST_STREAM ${payload.readUInt32BE()}`] : [];
    });
  }

  /** The headers and trailers of all responses. */
  get headers(): Record<string, string> {
    const decoder = new HeaderDecoder();
    const blocks = this.frames.filter(({ type }) => type === frameTypes.headers);
    return Object.fromEntries(
      blocks.flatMap(({ payload }) => [...(decoder.decode(payload) as Map<string, string>)]),
    );
  }
}
