/**
 * The gRPC client of the loads for Fabric's orderers and for etcd. It does only what they need, because
 * a load shares the cores with the servers: `node:http2` takes as much CPU for a call as etcd, and three
 * times as much as our orderer. `@grpc/grpc-js` takes several times that.
 */

import type { Socket } from 'node:net';
import { connect } from 'node:tls';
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
import { openSocket } from './load.ts';

const windowBytes = 16 << 20;
/** The windows of HTTP/2 until they are changed. */
const defaultWindowBytes = 65_535;
/** HPACK (RFC 7541): the first byte of a header that enters the table, and a reference to the newest entry. */
const hpack = { indexedLiteral: 0x40, newestEntry: 0x80 + 62 };

export function encodeMessage(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(messagePrefixBytes + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, messagePrefixBytes);
  return bytes;
}

export type GrpcCall = {
  /** Sends one or more encoded messages. */
  write(messages: Uint8Array): void;
  /** Sends the last messages of the call. */
  end(messages: Uint8Array): void;
  cancel(): void;
};

/** The gRPC status is missing if the stream or the connection broke. */
type OnEnd = (reason: string, status?: number) => void;

const throwError = (reason: string): never => {
  throw new Error(reason);
};

type Stream = {
  readonly id: number;
  readonly reader: MessageReader;
  readonly onMessage: (message: Uint8Array) => void;
  readonly onEnd: OnEnd;
  /** Bytes that wait for room in a window. */
  readonly unsent: Uint8Array[];
  /** True if no further bytes follow those. */
  isEnded: boolean;
  /** Bytes that were sent, less those that the server has granted again. */
  usedBytes: number;
  /** Bytes that were received, and not granted again. */
  receivedBytes: number;
};

export class GrpcConnection {
  readonly #socket: Socket;
  readonly #scheme: string;
  readonly #authority: string;
  readonly #frames = new FrameReader();
  readonly #headers = new HeaderReader();
  readonly #streams = new Map<number, Stream>();
  /** The windows of the whole connection, which is stream 0. */
  readonly #whole = { id: 0, usedBytes: 0, receivedBytes: 0 };
  /** The frames of this turn. */
  readonly #output: Uint8Array[] = [];
  /** They leave with the next frames. etcd pings after almost every call, and would read each answer alone. */
  readonly #pingAnswers: Uint8Array[] = [];
  #streamWindowBytes = defaultWindowBytes;
  /** Clients use odd numbers. */
  #lastId = -1;
  #lastHeaders: { readonly path: string; readonly references: Uint8Array } | undefined;
  #endReason = 'the connection ended';

  /** Connects to a port of this machine, with TLS if `tlsRoot` is given. */
  constructor(port: number, tlsRoot?: Uint8Array) {
    const host = '127.0.0.1';
    this.#authority = `${host}:${port}`;
    this.#scheme = tlsRoot === undefined ? 'http' : 'https';
    this.#frames.isOpen = true; // a server sends no preface
    const onClose = () => this.#endAll();
    this.#socket =
      tlsRoot === undefined
        ? openSocket(port, (bytes) => this.#read(Buffer.from(bytes)), onClose)
        : connect({ host, port, ca: Buffer.from(tlsRoot), ALPNProtocols: ['h2'] })
            .setNoDelay()
            .on('data', (bytes: Buffer) => this.#read(bytes))
            .on('close', onClose);
    this.#socket.on('error', ({ message }) => (this.#endReason = message));
    const settings = encodeSettings([[settingNumbers.initialWindow, windowBytes]]);
    this.#send(preface, settings, encodeNumber(frameTypes.windowUpdate, 0, windowBytes));
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  /** Calls the method with this path. `onEnd`: the call ended without `cancel` or `close`. */
  call(
    path: string,
    onMessage: (message: Uint8Array) => void,
    onEnd: OnEnd = throwError,
  ): GrpcCall {
    this.#lastId += 2;
    const id = this.#lastId;
    const stream: Stream = {
      id,
      reader: new MessageReader(Number.POSITIVE_INFINITY),
      onMessage,
      onEnd: (reason, status) => onEnd(`${path} ended: ${reason}`, status),
      unsent: [],
      isEnded: false,
      usedBytes: 0,
      receivedBytes: 0,
    };
    this.#streams.set(id, stream);
    this.#sendFrame(frameTypes.headers, frameFlags.endHeaders, id, this.#encodeHeaders(path));
    const write = (messages: Uint8Array): void => {
      stream.unsent.push(messages);
      this.#sendData(stream);
    };
    return {
      write,
      end(messages) {
        stream.isEnded = true;
        write(messages);
      },
      cancel: () => {
        if (this.#streams.delete(id))
          this.#send(encodeNumber(frameTypes.resetStream, id, errorCodes.cancel));
      },
    };
  }

  /** Like the client in Fabric's peers, it refers to the headers of the last call if they are the same. */
  #encodeHeaders(path: string): Uint8Array {
    if (this.#lastHeaders?.path === path) return this.#lastHeaders.references;
    const literals = Object.entries({
      ':method': 'POST',
      ':scheme': this.#scheme,
      ':path': path,
      ':authority': this.#authority,
      'content-type': 'application/grpc',
      te: 'trailers',
    }).map(([name, value]) => encodeHeaders({ [name]: value }).fill(hpack.indexedLiteral, 0, 1));
    const references = Uint8Array.from(literals, (_, age) => hpack.newestEntry + age).reverse();
    this.#lastHeaders = { path, references };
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
      const flags = stream.isEnded && unsent.length === 0 ? frameFlags.endStream : 0;
      this.#sendFrame(frameTypes.data, flags, stream.id, part);
    }
  }

  #sendFrame(type: number, flags: number, id: number, payload: Uint8Array): void {
    this.#send(encodeFrameHeader(type, flags, id, payload.length), payload);
  }

  #send(...parts: readonly Uint8Array[]): void {
    if (this.#output.length === 0) setImmediate(this.#flush);
    this.#output.push(...this.#pingAnswers.splice(0), ...parts);
  }

  readonly #flush = (): void => {
    const bytes = Buffer.concat(this.#output.splice(0));
    if (this.#socket.destroyed) this.#endAll();
    else this.#socket.write(bytes);
  };

  #read(bytes: Buffer): void {
    const fault = this.#frames.read(bytes, (frame) => this.#onFrame(frame));
    if (fault !== undefined) this.#socket.destroy(new Error(fault.why));
  }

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
    } else if (type === frameTypes.ping) {
      const header = encodeFrameHeader(type, frameFlags.acknowledged, 0, payload.length);
      this.#pingAnswers.push(header, payload);
    } else if (type === frameTypes.resetStream)
      this.#end(frame.stream, 'the server reset the stream');
    return undefined;
  }

  /** The last headers of a response have its status. */
  #onHeaders(frame: Frame): Fault | undefined {
    const result = this.#headers.read(frame);
    if (result === undefined || 'why' in result) return result;
    const { stream, headers, isLast } = result;
    if (typeof headers === 'string') this.#end(stream, 'the headers cannot be read');
    else if (isLast) {
      const status = Number(headers.get('grpc-status'));
      const reason = `gRPC status ${status} ${headers.get('grpc-message') ?? ''}`;
      this.#end(stream, reason.trimEnd(), status);
    }
    return undefined;
  }

  #end(id: number, reason: string, status?: number): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    stream?.onEnd(reason, status);
  }

  #endAll(): void {
    for (const id of [...this.#streams.keys()]) this.#end(id, this.#endReason);
  }

  /** Open calls end without `onEnd`. */
  close(): void {
    this.#streams.clear();
    this.#socket.destroy();
  }
}
