/** An HTTP client for the load of a benchmark: requests are prepared bytes, and little of a response is read. */

import type { Socket } from 'node:net';
import { openSocket } from '../harness/load.ts';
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

/** A connection to a port of this machine, for one request after another. */
export class HttpConnection implements Connection<HttpResult> {
  readonly #socket: Socket;
  readonly #reader = new ResponseReader();
  #onResult: ((result: HttpResult) => void) | undefined;

  constructor(port: number) {
    const onClose = () => this.#finish('disconnected');
    this.#socket = openSocket(port, (bytes) => this.#read(bytes), onClose);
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
