/**
 * A gRPC client for the load of a bench. It does only what the bench needs, because the load shares
 * the cores with the orderers: `node:http2` takes three times as much CPU for a call as our orderer, and
 * `@grpc/grpc-js` several times that.
 */

import { connect, type TLSSocket } from 'node:tls';
import {
  encodeFrameHeader,
  encodeNumber,
  errorCodes,
  type Fault,
  type Frame,
  FrameReader,
  frameBytesMax,
  frameFlags,
  frameTypes,
  preface,
} from '../../fabric/grpc/http2/frames.ts';
import { HeaderReader } from '../../fabric/grpc/http2/header-reader.ts';
import { encodeHeaders } from '../../fabric/grpc/http2/headers.ts';
import { MessageReader, messagePrefixBytes } from '../../fabric/grpc/http2/message-reader.ts';
import { encodeSettings, readSettings, settingNumbers } from '../../fabric/grpc/http2/settings.ts';

const windowBytes = 16 << 20;
/** The windows of HTTP/2 until they are changed. */
const defaultWindowBytes = 65_535;
/** HPACK (RFC 7541): the first byte of a header that enters the table, and a reference to the newest entry. */
const hpack = { indexedLiteral: 0x40, newestEntry: 0x80 + 62 };

export function encodeMessage(message: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(messagePrefixBytes + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, messagePrefixBytes);
  return bytes;
}

export type GrpcCall = {
  /** Sends one or more encoded messages. */
  write(messages: Uint8Array): void;
  cancel(): void;
};

const throwError = (reason: string): never => {
  throw new Error(reason);
};

type Stream = {
  readonly id: number;
  readonly reader: MessageReader;
  readonly onMessage: (message: Uint8Array) => void;
  readonly onEnd: (reason: string) => void;
  /** Bytes that wait for room in a window. */
  readonly unsent: Uint8Array[];
  /** Bytes that were sent, less those that the server has granted again. */
  usedBytes: number;
  /** Bytes that were received, and not granted again. */
  receivedBytes: number;
};

export class GrpcConnection {
  readonly #socket: TLSSocket;
  readonly #authority: string;
  readonly #headers = new HeaderReader();
  readonly #streams = new Map<number, Stream>();
  /** The windows of the whole connection, which is stream 0. */
  readonly #whole = { id: 0, usedBytes: 0, receivedBytes: 0 };
  /** The frames of this turn. */
  readonly #output: Uint8Array[] = [];
  #streamWindowBytes = defaultWindowBytes;
  /** Clients use odd numbers. */
  #lastId = -1;
  #lastHeaders: { readonly method: string; readonly references: Uint8Array } | undefined;
  #endReason = 'the connection ended';

  constructor(port: number, tlsRoot: Uint8Array) {
    const host = '127.0.0.1';
    this.#authority = `${host}:${port}`;
    const frames = new FrameReader();
    frames.isOpen = true; // a server sends no preface
    this.#socket = connect({ host, port, ca: Buffer.from(tlsRoot), ALPNProtocols: ['h2'] })
      .setNoDelay()
      .on('data', (bytes: Buffer) => {
        const fault = frames.read(bytes, (frame) => this.#onFrame(frame));
        if (fault !== undefined) this.#socket.destroy(new Error(fault.why));
      })
      .on('error', ({ message }) => (this.#endReason = message))
      .on('close', () => this.#endAll());
    const settings = encodeSettings([[settingNumbers.initialWindow, windowBytes]]);
    this.#send(preface, settings, encodeNumber(frameTypes.windowUpdate, 0, windowBytes));
  }

  /** Calls a method of `orderer.AtomicBroadcast`. `onEnd`: it ended without `cancel` or `close`. */
  call(
    method: 'Broadcast' | 'Deliver',
    onMessage: (message: Uint8Array) => void,
    onEnd: (reason: string) => void = throwError,
  ): GrpcCall {
    this.#lastId += 2;
    const id = this.#lastId;
    const stream: Stream = {
      id,
      reader: new MessageReader(Number.POSITIVE_INFINITY),
      onMessage,
      onEnd: (reason) => onEnd(`${method} ended: ${reason}`),
      unsent: [],
      usedBytes: 0,
      receivedBytes: 0,
    };
    this.#streams.set(id, stream);
    this.#sendFrame(frameTypes.headers, frameFlags.endHeaders, id, this.#encodeHeaders(method));
    return {
      write: (messages) => {
        stream.unsent.push(messages);
        this.#sendData(stream);
      },
      cancel: () => {
        if (this.#streams.delete(id))
          this.#send(encodeNumber(frameTypes.resetStream, id, errorCodes.cancel));
      },
    };
  }

  /** Like the client in Fabric's peers, it refers to the headers of the last call if they are the same. */
  #encodeHeaders(method: string): Uint8Array {
    if (this.#lastHeaders?.method === method) return this.#lastHeaders.references;
    const literals = Object.entries({
      ':method': 'POST',
      ':scheme': 'https',
      ':path': `/orderer.AtomicBroadcast/${method}`,
      ':authority': this.#authority,
      'content-type': 'application/grpc',
      te: 'trailers',
    }).map(([name, value]) => encodeHeaders({ [name]: value }).fill(hpack.indexedLiteral, 0, 1));
    const references = Uint8Array.from(literals, (_, age) => hpack.newestEntry + age).reverse();
    this.#lastHeaders = { method, references };
    return Buffer.concat(literals);
  }

  #sendData(stream: Stream): void {
    const { unsent } = stream;
    for (let next = unsent[0]; next !== undefined; next = unsent[0]) {
      const room = Math.min(
        defaultWindowBytes - this.#whole.usedBytes,
        this.#streamWindowBytes - stream.usedBytes,
        frameBytesMax,
      );
      if (room <= 0) return;
      const part = next.length <= room ? unsent.shift()! : next.subarray(0, room);
      if (part !== next) unsent[0] = next.subarray(room);
      stream.usedBytes += part.length;
      this.#whole.usedBytes += part.length;
      this.#sendFrame(frameTypes.data, 0, stream.id, part);
    }
  }

  #sendFrame(type: number, flags: number, id: number, payload: Uint8Array): void {
    this.#send(encodeFrameHeader(type, flags, id, payload.length), payload);
  }

  #send(...parts: readonly Uint8Array[]): void {
    if (this.#output.length === 0) setImmediate(this.#flush);
    this.#output.push(...parts);
  }

  readonly #flush = (): void => {
    const bytes = Buffer.concat(this.#output.splice(0));
    if (this.#socket.destroyed) this.#endAll();
    else this.#socket.write(bytes);
  };

  #onFrame(frame: Frame): Fault | undefined {
    const { type, flags, payload } = frame;
    const stream = this.#streams.get(frame.stream);
    if (type === frameTypes.headers || type === frameTypes.continuation)
      return this.#onHeaders(frame);
    if (type === frameTypes.data) {
      for (const window of stream ? [this.#whole, stream] : [this.#whole]) {
        window.receivedBytes += payload.length;
        if (window.receivedBytes < windowBytes / 2) continue;
        this.#send(encodeNumber(frameTypes.windowUpdate, window.id, window.receivedBytes));
        window.receivedBytes = 0;
      }
      stream?.reader.read(payload, stream.onMessage);
    } else if (type === frameTypes.windowUpdate) {
      const window = frame.stream === 0 ? this.#whole : stream;
      if (window !== undefined) window.usedBytes -= payload.readUInt32BE();
      for (const each of this.#streams.values()) this.#sendData(each);
    } else if (type === frameTypes.settings && flags !== frameFlags.acknowledged) {
      const settings = readSettings(payload);
      if ('why' in settings) return settings;
      this.#streamWindowBytes =
        settings.get(settingNumbers.initialWindow) ?? this.#streamWindowBytes;
      this.#sendFrame(type, frameFlags.acknowledged, 0, Buffer.alloc(0));
      for (const each of this.#streams.values()) this.#sendData(each);
    } else if (type === frameTypes.ping) this.#sendFrame(type, frameFlags.acknowledged, 0, payload);
    else if (type === frameTypes.resetStream)
      this.#end(frame.stream, 'the server reset the stream');
    return undefined;
  }

  /** The last headers of a response have its status. */
  #onHeaders(frame: Frame): Fault | undefined {
    const result = this.#headers.read(frame);
    if (result === undefined || 'why' in result) return result;
    const { stream, headers, isLast } = result;
    if (typeof headers === 'string') this.#end(stream, 'the headers cannot be read');
    else if (isLast)
      this.#end(
        stream,
        `gRPC status ${headers.get('grpc-status')} ${headers.get('grpc-message') ?? ''}`.trimEnd(),
      );
    return undefined;
  }

  #end(id: number, reason: string): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    stream?.onEnd(reason);
  }

  #endAll(): void {
    for (const id of [...this.#streams.keys()]) this.#end(id, this.#endReason);
  }

  close(): void {
    this.#streams.clear();
    this.#socket.destroy();
  }
}
