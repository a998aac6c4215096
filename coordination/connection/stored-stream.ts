/** Reads `/blocks/stored/stream` of one orderer, and hands each block over in the read that completes it. */
import type { AnyCredentials } from '../../client/transport/credentials.ts';
import { ResponseError } from '../../client/transport/request.ts';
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

/** Returns the function that stops it. */
export function readStoredStream(
  url: URL,
  credentials: AnyCredentials,
  listener: BlockListener,
): () => void {
  const response = new StreamedResponse(onBody);
  const splitter = new ItemSplitter();
  /** The body of a response that is no stream, with one character for each byte. */
  let problem = '';
  let heartbeats = { count: 0, sinceMs: 0 };
  let isStopped = false;
  const socket = openHttpSocket(url, credentials, Buffer.allocUnsafe(readBytes), onBytes)
    .on('error', fail)
    .on('end', onEnd)
    .setTimeout(timeoutMs, () => fail(new Error('timeout')));
  socket.write(`${beginRequest('GET', url, credentials)}connection: close\r\n\r\n`);

  function onBytes(bytes: Buffer): void {
    const state = response.read(bytes);
    if (state === 'complete') onEnd();
    else if (state === 'malformed') fail(new ResponseError('the response is not HTTP'));
  }

  function onBody(bytes: Buffer): void {
    if (isStopped) return;
    if (response.status !== 200) {
      problem += bytes.toString('latin1');
      if (problem.length > problemBytesMax) onEnd();
      return;
    }
    const items = splitter.push(bytes);
    if (items === undefined) fail(new ResponseError('the stream is not a list of blocks'));
    for (const item of items ?? []) {
      if (isStopped) return;
      if (item.length > 0) listener.onBlock(item);
      else onHeartbeat();
    }
  }

  function onHeartbeat(): void {
    const now = performance.now();
    if (now - heartbeats.sinceMs > 1_000) heartbeats = { count: 0, sinceMs: now };
    if (++heartbeats.count > heartbeatsPerSecondMax)
      fail(new ResponseError('the stream has too many heartbeats'));
  }

  function onEnd(): void {
    const { status } = response;
    if (status === 0) fail(new ResponseError('the connection was closed', true));
    else if (status === 200) fail(new ResponseError('the orderer ended the stream', true));
    else fail(toFailure(status, Buffer.from(problem, 'latin1').toString()));
  }

  function fail(error: Error): void {
    if (isStopped) return;
    stop();
    listener.onEnd(error);
  }

  function stop(): void {
    isStopped = true;
    socket.destroy();
  }

  return stop;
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
