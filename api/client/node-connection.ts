/**
 * A connection to one orderer, for programs in Node that submit a transaction and read a block every
 * few milliseconds: `fetch` takes several times the CPU for each. It repeats and verifies nothing.
 */
import * as http from 'node:http';
import * as https from 'node:https';
import { attempt } from '../../ledger/attempt.ts';
import { readVarint } from '../../ledger/protobuf.ts';
import type { ChainJson } from '../json-types.ts';
import { type Credentials, createFetch, tlsOptionsOf } from './credentials.ts';
import { PostSocket } from './post-socket.ts';
import {
  type Fetch,
  ProblemError,
  parseJson,
  ResponseError,
  readBody,
  request,
} from './request.ts';
import { fetchStoredBlocks } from './stored-blocks.ts';

/** Above the largest block of any channel. */
const blockBytesMax = 32 << 20;
const responseBytesMax = 1 << 16;
const socketsMax = 8;
/** An orderer sends a heartbeat every 15 s. */
const streamTimeoutMs = 40_000;
const heartbeatsPerSecondMax = 1_000;

export type BlockListener = {
  /** common.Block. The bytes do not change later. */
  onBlock(bytes: Uint8Array): void;
  /** Called once, unless the stream was stopped. */
  onEnd(error: Error): void;
};

export class NodeConnection {
  /** Such as `http://127.0.0.1:8001`. */
  readonly url: string;
  readonly #base: string;
  readonly #protocol: typeof http | typeof https;
  readonly #submitUrl: URL;
  readonly #credentials: Credentials;
  readonly #fetch: Fetch;
  #sockets: PostSocket[] = [];

  constructor(url: string, channel: string, credentials: Credentials = {}) {
    this.url = url;
    this.#credentials = credentials;
    this.#fetch = createFetch(credentials);
    this.#base = `${url.replace(/\/$/, '')}/v1/channels/${encodeURIComponent(channel)}`;
    this.#submitUrl = new URL(`${this.#base}/transactions`);
    this.#protocol = this.#submitUrl.protocol === 'https:' ? https : http;
  }

  /** Resolves when the orderer says that it has admitted the envelope. */
  async submit(envelope: Uint8Array): Promise<void> {
    this.#sockets = this.#sockets.filter(({ isClosed }) => !isClosed);
    let socket = this.#sockets.find(({ isFree }) => isFree);
    if (socket === undefined) {
      // An orderer that never responds must not take all file descriptors.
      if (this.#sockets.length === socketsMax) this.#sockets.shift()!.close();
      socket = new PostSocket(this.#submitUrl, 'application/octet-stream', this.#credentials);
      this.#sockets.push(socket);
    }
    const { status, body } = await socket.post(envelope);
    if (status !== 200 && status !== 202) throw toFailure(status, body);
  }

  /** Reads blocks from a number on, without end. Returns a function that stops it. */
  follow(from: number, listener: BlockListener): () => void {
    let isStopped = false;
    const stop = (): void => {
      isStopped = true;
      stream.destroy();
    };
    const fail = (error: Error): void => {
      if (isStopped) return;
      stop();
      listener.onEnd(error);
    };
    const splitter = new ItemSplitter();
    let heartbeats = { count: 0, sinceMs: 0 };
    const onHeartbeat = (): void => {
      const now = performance.now();
      if (now - heartbeats.sinceMs > 1_000) heartbeats = { count: 0, sinceMs: now };
      if (++heartbeats.count > heartbeatsPerSecondMax)
        fail(new ResponseError('the stream has too many heartbeats'));
    };
    const onData = (chunk: Buffer): void => {
      const items = splitter.push(chunk);
      if (items === undefined) fail(new ResponseError('the stream is not a list of blocks'));
      for (const item of items ?? []) {
        if (isStopped) return;
        if (item.length > 0) listener.onBlock(item);
        else onHeartbeat();
      }
    };
    const url = `${this.#base}/blocks/stored/stream?from=${from}`;
    const { token } = this.#credentials;
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const stream = this.#protocol.get(
      url,
      { agent: false, timeout: streamTimeoutMs, headers, ...tlsOptionsOf(this.#credentials) },
      (response) => {
        if (response.statusCode !== 200) readFailure(response).then(fail, fail);
        else
          response
            .on('data', onData)
            .on('error', fail)
            .on('end', () => fail(streamEnd()));
      },
    );
    stream.on('error', fail).on('timeout', () => fail(new Error('timeout')));
    return stop;
  }

  /** One range of blocks. */
  blocks(from: number, countMax: number, signal: AbortSignal): Promise<Uint8Array[]> {
    return fetchStoredBlocks(this.#base, from, { fetch: this.#fetch, countMax, signal });
  }

  /** Whether the orderer says that it is ready, and which blocks it has. */
  async state(signal: AbortSignal): Promise<{ isReady: boolean; height: number; oldest: number }> {
    const response = await request(`${this.#base}/chain`, { fetch: this.#fetch, signal });
    const chain = parseJson<ChainJson>(await readBody(response, responseBytesMax));
    const [height, oldest] = [Number(chain.height), Number(chain.oldest)];
    if (![height, oldest].every(Number.isSafeInteger))
      throw new ResponseError('the response does not describe a chain');
    const readiness = await this.#fetch(`${this.url.replace(/\/$/, '')}/readyz`, { signal });
    await readBody(readiness, responseBytesMax);
    return { isReady: readiness.ok, height, oldest };
  }

  close(): void {
    for (const socket of this.#sockets) socket.close();
  }
}

const streamEnd = (): Error => new ResponseError('the orderer ended the stream', true);

async function readFailure(response: http.IncomingMessage): Promise<Error> {
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk;
    if (text.length > responseBytesMax) break;
  }
  return toFailure(response.statusCode!, text);
}

function toFailure(status: number, text: string): Error {
  const problem = attempt(() => JSON.parse(text));
  if (typeof problem?.code === 'string' && typeof problem.detail === 'string')
    return new ProblemError(problem);
  return new ResponseError(`the response has status ${status}`);
}

/** Splits a stream into items, each of which follows its length as a varint. */
class ItemSplitter {
  /** Bytes of a length that is incomplete. */
  #head: Uint8Array = Buffer.alloc(0);
  #item: Buffer | undefined;
  #filled = 0;

  /** The items that this chunk completes; undefined if a length is invalid or too large. */
  push(chunk: Buffer): Uint8Array[] | undefined {
    const items: Uint8Array[] = [];
    const bytes = this.#head.length === 0 ? chunk : Buffer.concat([this.#head, chunk]);
    this.#head = bytes.subarray(0, 0);
    for (const cursor = { at: 0 }; cursor.at < bytes.length; ) {
      if (this.#item === undefined) {
        const start = cursor.at;
        const length = readVarint(bytes, cursor);
        if (length < 0 && cursor.at > bytes.length) {
          this.#head = bytes.subarray(start);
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
