/**
 * An HTTP client for the load of a bench. It does only what the bench needs, because the load shares
 * the cores with the orderers: requests are prepared bytes, and little of a response is read.
 * `node:http` takes several times the CPU for each request.
 */
import { connect, type Socket } from 'node:net';
import type { Connection, PreparedRequest } from '../harness/request-sender.ts';
import { type HttpResponse, headerIn, ResponseReader } from './http-response.ts';

/** `disconnected`: the connection ended before the response did. */
export type HttpResult = HttpResponse | 'malformed' | 'disconnected';

export function preparePost(path: string, type: string, body: Uint8Array): PreparedRequest {
  const lines = [
    `POST ${path} HTTP/1.1`,
    'host: 127.0.0.1',
    `content-type: ${type}`,
    `content-length: ${body.length}`,
  ];
  const head = Buffer.from(`${lines.join('\r\n')}\r\n\r\n`);
  const bytes = Buffer.concat([head, body]);
  return { bytes, body: bytes.subarray(head.length) };
}

/** Receives the data of all connections: each read is processed before the next one. */
const readBuffer = Buffer.allocUnsafeSlow(1 << 16);

/** A connection to a port of this machine, for one request after another. */
export class HttpConnection implements Connection<HttpResult> {
  readonly #socket: Socket;
  readonly #reader = new ResponseReader();
  #onResult: ((result: HttpResult) => void) | undefined;

  constructor(port: number) {
    const callback = (length: number): boolean => {
      this.#read(readBuffer.subarray(0, length));
      return true;
    };
    const onread = { buffer: readBuffer, callback };
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
    this.#socket.on('error', () => {}); // `close` follows
    this.#socket.on('close', () => this.#finish('disconnected'));
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  send(request: Buffer, onResult: (result: HttpResult) => void): void {
    this.#onResult = onResult;
    this.#socket.write(request);
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(chunk: Buffer): void {
    const response = this.#reader.read(chunk);
    if (response === undefined) return;
    if (response === 'malformed' || headerIn(response.head, 'connection') === 'close') this.close();
    this.#finish(response);
  }

  #finish(result: HttpResult): void {
    const onResult = this.#onResult;
    this.#onResult = undefined;
    onResult?.(result);
  }
}
