/**
 * A gRPC client for the load of a bench. It does only what the bench needs, because the load shares
 * the cores with the orderers: `@grpc/grpc-js` takes several times the CPU for each call.
 */
import { type ClientHttp2Session, connect, constants } from 'node:http2';

/** Flag and length before each message. */
const prefixBytes = 5;
const windowBytes = 16 << 20;

export function encodeMessage(message: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(prefixBytes + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, prefixBytes);
  return bytes;
}

export type GrpcCall = {
  /** Sends one or more encoded messages. */
  write(messages: Uint8Array): void;
  cancel(): void;
};

export type GrpcCallbacks = {
  readonly onMessage: (message: Uint8Array) => void;
  /** The call ended without `cancel` or `close`. */
  readonly onEnd: (reason: string) => void;
};

export class GrpcConnection {
  readonly #session: ClientHttp2Session;
  #isClosed = false;

  constructor(port: number, tlsRoot: Uint8Array) {
    this.#session = connect(`https://127.0.0.1:${port}`, {
      ca: Buffer.from(tlsRoot),
      settings: { enablePush: false, initialWindowSize: windowBytes },
      maxSessionMemory: 1_000,
    });
    this.#session.once('connect', () => this.#session.setLocalWindowSize(windowBytes));
    this.#session.on('error', () => {}); // each call reports it
  }

  /** Calls a method of `orderer.AtomicBroadcast`. */
  call(method: 'Broadcast' | 'Deliver', { onMessage, onEnd }: GrpcCallbacks): GrpcCall {
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': `/orderer.AtomicBroadcast/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    let reason = 'the connection ended';
    let isCancelled = false;
    const readStatus = (headers: Record<string, unknown>): void => {
      const { 'grpc-status': status, 'grpc-message': message } = headers;
      if (status !== undefined) reason = `gRPC status ${status} ${message ?? ''}`.trimEnd();
    };
    stream.on('response', readStatus);
    stream.on('trailers', readStatus);
    stream.on('data', createMessageReader(onMessage));
    stream.on('error', (error) => {
      reason = error.message;
    });
    stream.on('close', () => {
      if (!isCancelled && !this.#isClosed) onEnd(reason);
    });
    return {
      write: (messages) => void stream.write(messages),
      cancel() {
        isCancelled = true;
        stream.close(constants.NGHTTP2_CANCEL);
      },
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#session.destroy();
  }
}

/** Returns a function that takes the bytes of a stream, and calls back with each message. */
export function createMessageReader(
  onMessage: (message: Uint8Array) => void,
): (chunk: Buffer) => void {
  let chunks: Buffer[] = [];
  let length = 0;
  let lengthNeeded = prefixBytes;
  return (chunk) => {
    chunks.push(chunk);
    length += chunk.length;
    if (length < lengthNeeded) return;
    const bytes = chunks.length === 1 ? chunk : Buffer.concat(chunks, length);
    let at = 0;
    for (;;) {
      const hasPrefix = length - at >= prefixBytes;
      lengthNeeded = prefixBytes + (hasPrefix ? bytes.readUInt32BE(at + 1) : 0);
      if (length - at < lengthNeeded) break;
      onMessage(bytes.subarray(at + prefixBytes, at + lengthNeeded));
      at += lengthNeeded;
    }
    chunks = at < length ? [bytes.subarray(at)] : [];
    length -= at;
  };
}
