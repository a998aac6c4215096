/**
 * A client of ZooKeeper's protocol for the load of a benchmark: requests are prepared bytes, and
 * only the header of a reply is read. It does not reconnect, and any error ends it.
 */

import type { Socket } from 'node:net';
import { Failure } from '../../base/failure.ts';
import {
  encodeConnectRequest,
  parseConnectResponse,
  passwordBytes,
} from '../../coordination/wire/handshake.ts';
import { codes, opcodes, xids } from '../../coordination/wire/protocol.ts';
import { openSocket } from '../harness/load.ts';
import { encodeRequest } from './frames.ts';

const ping = encodeRequest(opcodes.ping);
/** In a reply, from the beginning of its length. A request has its `xid` in the same place. */
const offsets = { xid: 4, code: 16, body: 20 } as const;
const defaultTimeoutMs = 30_000;
/** A connection that has not even got the reply to a ping for this long has failed. */
const silenceMsMax = 60_000;

type Waiter = { resolve(body: Buffer): void; reject(failure: Failure): void };

export class SessionConnection {
  /** Gets the number of replies that have arrived for requests of `write`. */
  onReplies: (count: number) => void = () => {};
  /** A watch has fired. */
  onEvent: () => void = () => {};
  onFailure: (failure: Failure) => void = () => {};
  readonly #port: number;
  readonly #socket: Socket;
  readonly #waiters: Waiter[] = [];
  readonly #pingTimer: NodeJS.Timeout;
  /** A copy of the beginning of an incomplete frame. */
  #partial: Buffer | undefined;
  #failure: Failure | undefined;
  #hasSession = false;
  #silenceMs = 0;
  #xid = 0;

  private constructor(port: number, timeoutMs: number) {
    this.#port = port;
    const onClose = () => this.#fail('has ended a connection');
    this.#socket = openSocket(port, (bytes) => this.#read(bytes), onClose);
    const pingIntervalMs = timeoutMs / 3;
    this.#pingTimer = setInterval(() => {
      this.#silenceMs += pingIntervalMs;
      if (this.#silenceMs > silenceMsMax) this.#fail('does not reply');
      else if (this.#hasSession) this.#socket.write(ping);
    }, pingIntervalMs);
  }

  /** Opens a new session on a port of this machine. */
  static async open(port: number, timeoutMs = defaultTimeoutMs): Promise<SessionConnection> {
    const connection = new SessionConnection(port, timeoutMs);
    const password = new Uint8Array(passwordBytes);
    const request = { lastZxid: 0, timeoutMs, session: 0, password, hasReadOnlyFlag: true };
    const response = parseConnectResponse(await connection.#send(encodeConnectRequest(request)));
    if (response?.timeoutMs === timeoutMs) return connection;
    throw connection.#fail(`has not opened a session with a timeout of ${timeoutMs} ms`);
  }

  /** Gives the next number to the request that begins at `offset`. */
  numberRequest(frames: Buffer, offset: number): void {
    frames.writeInt32BE(++this.#xid, offset + offsets.xid);
  }

  /** Sends numbered requests. Their replies are only counted, so no `request` may be pending. */
  write(frames: Buffer): void {
    this.#socket.write(frames);
  }

  /** Resolves with the body of the reply. The frame must not be used again before that. */
  request(frame: Buffer): Promise<Buffer> {
    this.numberRequest(frame, 0);
    return this.#send(frame);
  }

  /** Ends the session. */
  async close(): Promise<void> {
    this.onFailure = () => {};
    await this.request(encodeRequest(opcodes.closeSession)).catch(() => {});
    this.destroy();
  }

  /** Ends the connection as the death of a client does. The session remains until it expires. */
  destroy(): void {
    this.onFailure = () => {};
    this.#fail('was disconnected');
  }

  #send(frame: Buffer): Promise<Buffer> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#socket.write(frame);
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  #read(chunk: Buffer): void {
    this.#silenceMs = 0;
    const bytes = this.#partial ? Buffer.concat([this.#partial, chunk]) : chunk;
    let start = 0;
    let count = 0;
    while (start + 4 <= bytes.length) {
      const end = start + 4 + bytes.readUInt32BE(start);
      if (end > bytes.length) break;
      if (this.#readFrame(bytes, start, end)) count++;
      start = end;
    }
    this.#partial = start < bytes.length ? Buffer.from(bytes.subarray(start)) : undefined;
    if (count > 0 && this.#failure === undefined) this.onReplies(count);
  }

  /** Returns true if the frame is the reply to a request of `write`. */
  #readFrame(bytes: Buffer, start: number, end: number): boolean {
    if (!this.#hasSession) {
      this.#hasSession = true;
      this.#waiters.shift()?.resolve(Buffer.from(bytes.subarray(start + 4, end)));
      return false;
    }
    const xid = bytes.readInt32BE(start + offsets.xid);
    const code = bytes.readInt32BE(start + offsets.code);
    if (code !== codes.ok) this.#fail(`has replied with error ${code}`);
    else if (xid === xids.event) this.onEvent();
    else if (xid === xids.ping) return false;
    else if (this.#waiters.length === 0) return true;
    else this.#waiters.shift()!.resolve(Buffer.from(bytes.subarray(start + offsets.body, end)));
    return false;
  }

  #fail(what: string): Failure {
    if (this.#failure !== undefined) return this.#failure;
    const failure = new Failure('failed', `The server on port ${this.#port} ${what}.`);
    this.#failure = failure;
    clearInterval(this.#pingTimer);
    this.#socket.destroy();
    for (const { reject } of this.#waiters.splice(0)) reject(failure);
    this.onFailure(failure);
    return failure;
  }
}
