/**
 * A gRPC client for the load of a bench. It does only what the bench needs, because the load shares
 * the cores with the orderers: `@grpc/grpc-js` takes several times the CPU for each call.
 */

import { type ClientHttp2Session, connect, constants } from 'node:http2';
import { MessageReader, messagePrefixBytes } from '../../fabric/grpc/http2/message-reader.ts';

const windowBytes = 16 << 20;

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

  /** Calls a method of `orderer.AtomicBroadcast`. `onEnd`: it ended without `cancel` or `close`. */
  call(
    method: 'Broadcast' | 'Deliver',
    onMessage: (message: Uint8Array) => void,
    onEnd: (reason: string) => void = throwError,
  ): GrpcCall {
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
    const reader = new MessageReader(Number.POSITIVE_INFINITY);
    stream.on('data', (bytes: Buffer) => reader.read(bytes, onMessage));
    stream.on('error', (error) => {
      reason = error.message;
    });
    stream.on('close', () => {
      if (!isCancelled && !this.#isClosed) onEnd(`${method} ended: ${reason}`);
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
