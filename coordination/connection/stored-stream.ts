/** Reads `/blocks/stored/stream` of one orderer, and hands each block over in the read that completes it. */
import type { Socket } from 'node:net';
import type { AnyCredentials } from '../../client/key-connection.ts';
import { ResponseError } from '../../client/request.ts';
import { empty, readVarint } from '../../ledger/protobuf.ts';
import { toFailure } from './http-response.ts';
import { beginRequest, openHttpSocket } from './http-socket.ts';
import { StreamedResponse } from './streamed-response.ts';

/** Above the largest block of any channel. */
const blockBytesMax = 32 << 20;
const problemBytesMax = 1 << 16;
const readBytes = 1 << 16;
/** An orderer sends a heartbeat every 15 s. */
const timeoutMs = 40_000;
const heartbeatsPerSecondMax = 1_000;

export type BlockListener = {
  /** common.Block. The bytes do not change later. */
  onBlock(bytes: Uint8Array): void;
  /** Called once, unless the stream was stopped. */
  onEnd(error: Error): void;
};

export class StoredStream {
  readonly #listener: BlockListener;
  readonly #socket: Socket;
  readonly #response = new StreamedResponse((bytes) => this.#onBody(bytes));
  readonly #splitter = new ItemSplitter();
  /** The body of a response that is no stream, with one character for each byte. */
  #problem = '';
  #heartbeats = { count: 0, sinceMs: 0 };
  #isStopped = false;

  constructor(url: URL, credentials: AnyCredentials, listener: BlockListener) {
    this.#listener = listener;
    const onBytes = (bytes: Buffer): void => this.#onBytes(bytes);
    this.#socket = openHttpSocket(url, credentials, Buffer.allocUnsafe(readBytes), onBytes)
      .on('error', (error) => this.#fail(error))
      .on('end', () => this.#onEnd())
      .setTimeout(timeoutMs, () => this.#fail(new Error('timeout')));
    this.#socket.write(`${beginRequest('GET', url, credentials)}connection: close\r\n\r\n`);
  }

  #onBytes(bytes: Buffer): void {
    const state = this.#response.read(bytes);
    if (state === 'complete') this.#onEnd();
    else if (state === 'malformed') this.#fail(new ResponseError('the response is not HTTP'));
  }

  #onBody(bytes: Buffer): void {
    if (this.#isStopped) return;
    if (this.#response.status !== 200) {
      this.#problem += bytes.toString('latin1');
      if (this.#problem.length > problemBytesMax) this.#onEnd();
      return;
    }
    const items = this.#splitter.push(bytes);
    if (items === undefined) this.#fail(new ResponseError('the stream is not a list of blocks'));
    for (const item of items ?? []) {
      if (this.#isStopped) return;
      if (item.length > 0) this.#listener.onBlock(item);
      else this.#onHeartbeat();
    }
  }

  #onHeartbeat(): void {
    const now = performance.now();
    if (now - this.#heartbeats.sinceMs > 1_000) this.#heartbeats = { count: 0, sinceMs: now };
    if (++this.#heartbeats.count > heartbeatsPerSecondMax)
      this.#fail(new ResponseError('the stream has too many heartbeats'));
  }

  #onEnd(): void {
    const { status } = this.#response;
    if (status === 0) this.#fail(new ResponseError('the connection was closed', true));
    else if (status === 200) this.#fail(new ResponseError('the orderer ended the stream', true));
    else this.#fail(toFailure(status, Buffer.from(this.#problem, 'latin1').toString()));
  }

  #fail(error: Error): void {
    if (this.#isStopped) return;
    this.stop();
    this.#listener.onEnd(error);
  }

  stop(): void {
    this.#isStopped = true;
    this.#socket.destroy();
  }
}

/** Splits a stream into items, each of which follows its length as a varint. */
class ItemSplitter {
  /** Bytes of a length that is incomplete. */
  #head: Uint8Array = empty;
  #item: Buffer | undefined;
  #filled = 0;

  /** Copies of the items that this chunk completes; undefined if a length is invalid or too large. */
  push(chunk: Buffer): Uint8Array[] | undefined {
    const items: Uint8Array[] = [];
    const bytes = this.#head.length === 0 ? chunk : Buffer.concat([this.#head, chunk]);
    this.#head = empty;
    for (const cursor = { at: 0 }; cursor.at < bytes.length;) {
      if (this.#item === undefined) {
        const start = cursor.at;
        const length = readVarint(bytes, cursor);
        if (length < 0 && cursor.at > bytes.length) {
          this.#head = Uint8Array.from(bytes.subarray(start));
          break;
        }
        if (length < 0 || length > blockBytesMax) return undefined;
        this.#item = Buffer.allocUnsafe(length);
        this.#filled = 0;
      }
      const copied = bytes.copy(this.#item, this.#filled, cursor.at);
      cursor.at += copied;
      this.#filled += copied;
      if (this.#filled < this.#item.length) break;
      items.push(this.#item);
      this.#item = undefined;
    }
    return items;
  }
}
