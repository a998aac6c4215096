/**
 * A gateway's connection to one orderer. A gateway submits a transaction and reads a block every few
 * milliseconds, and `fetch` takes several times the CPU for each. It repeats and verifies nothing.
 */

import { type HttpSource, httpSource } from '../../client/http-source.ts';
import { type AnyCredentials, fetchWith } from '../../client/key-connection.ts';
import { type Fetch, readBody } from '../../client/request.ts';
import { toFailure } from './http-response.ts';
import { PostSocket } from './post-socket.ts';
import { type BlockListener, StoredStream } from './stored-stream.ts';

const responseBytesMax = 1 << 16;
const socketsMax = 8;

const keyOf = (credentials: AnyCredentials) => 'identity' in credentials && credentials.identity.id;

export class NodeConnection {
  /** Such as `http://127.0.0.1:8001`. */
  readonly url: string;
  readonly blocks: HttpSource['blocks'];
  readonly claim: HttpSource['claim'];
  readonly configs: HttpSource['configs'];
  readonly hashOf: HttpSource['hashOf'];
  readonly lastConfigAt: HttpSource['lastConfigAt'];
  readonly #source: HttpSource;
  readonly #base: string;
  readonly #submitUrl: URL;
  #credentials: AnyCredentials;
  readonly #fetch: Fetch;
  readonly #renew: () => void;
  #sockets: PostSocket[] = [];

  /** `renew` is called for each stream and after each refusal, because the key may have been changed. */
  constructor(
    url: string,
    channel: string,
    credentials: AnyCredentials = {},
    renew = () => credentials,
  ) {
    this.url = url;
    this.#credentials = credentials;
    let send = fetchWith(credentials);
    this.#renew = () => {
      const next = renew();
      if (keyOf(next) === keyOf(this.#credentials)) return;
      [this.#credentials, send] = [next, fetchWith(next)];
      this.close();
    };
    this.#fetch = async (target, init) => {
      const response = await send(target, init);
      if (response.status === 401) this.#renew();
      return response;
    };
    this.#base = `${url.replace(/\/$/, '')}/v1/channels/${encodeURIComponent(channel)}`;
    this.#submitUrl = new URL(`${this.#base}/transactions`);
    this.#source = httpSource(url, this.#base, this.#fetch);
    ({ blocks: this.blocks, claim: this.claim, configs: this.configs } = this.#source);
    ({ hashOf: this.hashOf, lastConfigAt: this.lastConfigAt } = this.#source);
  }

  /** Resolves when the orderer says that it has admitted the envelope. */
  async submit(envelope: Uint8Array): Promise<void> {
    const socket = this.#sockets.find(({ isFree }) => isFree) ?? this.#openSocket();
    const { status, body } = await socket.post(envelope);
    if (status === 401) this.#renew();
    if (status !== 200 && status !== 202) throw toFailure(status, body);
  }

  #openSocket(): PostSocket {
    this.#sockets = this.#sockets.filter(({ isClosed }) => !isClosed);
    // An orderer that never responds must not take all file descriptors.
    if (this.#sockets.length === socketsMax) this.#sockets.shift()!.close();
    const socket = new PostSocket(this.#submitUrl, 'application/octet-stream', this.#credentials);
    this.#sockets.push(socket);
    return socket;
  }

  /** Reads blocks from a number on, without end. Returns a function that stops it. */
  follow(from: number, listener: BlockListener): () => void {
    const url = new URL(`${this.#base}/blocks/stored/stream?from=${from}`);
    this.#renew();
    const stream = new StoredStream(url, this.#credentials, listener);
    return () => stream.stop();
  }

  /** Whether the orderer says that it is ready, and which blocks it has. `oldest` is the first that it has not pruned. */
  async state(signal: AbortSignal) {
    const { height, oldest } = await this.#source.state(signal);
    const readiness = await this.#fetch(`${this.url.replace(/\/$/, '')}/readyz`, { signal });
    await readBody(readiness, responseBytesMax);
    return { isReady: readiness.ok, height, oldest };
  }

  close(): void {
    for (const socket of this.#sockets) socket.close();
  }
}
