/**
 * Sends one POST request after another on a connection. With undici in place of this file and of the reader of
 * streams, a lone write takes about 7 % longer at the median, and a quarter more of the gateway's CPU time.
 *
 * The response may come from a Byzantine orderer. Only its status and length are parsed, its size and
 * time are bounded, and the connection is closed after any response of another form.
 */
import type { Socket } from 'node:net';
import type { AnyCredentials } from '../../client/transport/credentials.ts';
import { ResponseError } from '../../client/transport/request.ts';
import { type HttpResponse, headerIn, ResponseReader } from './http-response.ts';
import { beginRequest, openHttpSocket } from './http-socket.ts';

const responseBytesMax = 1 << 16;
const readBytes = 1 << 12;
const timeoutMs = 10_000;

export class PostSocket {
  readonly #socket: Socket;
  readonly #head: string;
  readonly #reader = new ResponseReader(responseBytesMax);
  #request: { resolve(response: HttpResponse): void; reject(error: Error): void } | undefined;
  /** Not the socket's timeout, which a server could put off with a byte now and then. */
  readonly #timer = setTimeout(() => this.#fail(new Error('timeout')), timeoutMs).unref();

  constructor(url: URL, credentials: AnyCredentials) {
    const onBytes = (bytes: Buffer): void => this.#onBytes(bytes);
    this.#socket = openHttpSocket(url, credentials, Buffer.allocUnsafe(readBytes), onBytes);
    this.#head = `${beginRequest('POST', url, credentials)}content-type: application/octet-stream\r\ncontent-length: `;
    this.#socket.on('error', (error) => this.#fail(error));
    this.#socket.on('end', () => this.#fail(new ResponseError('the connection was closed', true)));
  }

  /** An idle connection is closed after the timeout, too. */
  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  /** True if `post` may be called. */
  get isFree(): boolean {
    return this.#request === undefined && !this.isClosed;
  }

  post(body: Uint8Array): Promise<HttpResponse> {
    const head = `${this.#head}${body.length}\r\n\r\n`;
    const request = Buffer.allocUnsafe(head.length + body.length);
    request.set(body, request.write(head, 'latin1'));
    this.#socket.write(request);
    this.#timer.refresh();
    return new Promise((resolve, reject) => {
      this.#request = { resolve, reject };
    });
  }

  #onBytes(bytes: Buffer): void {
    const request = this.#request;
    const response = this.#reader.read(bytes);
    if (request === undefined || response === 'malformed') {
      this.#fail(new ResponseError('the response is not HTTP, or too long'));
      return;
    }
    if (response === undefined) return;
    this.#request = undefined;
    if (!response.isExact || headerIn(response.head, 'connection')?.startsWith('close'))
      this.close();
    request.resolve(response);
  }

  #fail(error: Error): void {
    clearTimeout(this.#timer);
    this.#socket.destroy();
    this.#request?.reject(error);
    this.#request = undefined;
  }

  close(): void {
    this.#fail(new ResponseError('the connection was closed', true));
  }
}
