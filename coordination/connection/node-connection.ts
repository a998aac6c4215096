/**
 * A gateway's connection to one orderer. A gateway submits a transaction and reads a block every few
 * milliseconds, and `fetch` takes several times the CPU for each. It repeats and verifies nothing.
 */

import { type AnyCredentials, fetchWith } from '../../client/transport/credentials.ts';
import type { Fetch } from '../../client/transport/fetch.ts';
import { httpSource } from '../../client/transport/http-source.ts';
import { readBody } from '../../client/transport/request.ts';
import { toFailure } from './http-response.ts';
import { PostSocket } from './post-socket.ts';
import { type BlockListener, readStoredStream } from './stored-stream.ts';

const responseBytesMax = 1 << 16;
const socketsMax = 8;

const keyOf = (credentials: AnyCredentials): string =>
  'identity' in credentials
    ? `${credentials.identity.id} ${credentials.certified?.ca}`
    : `${credentials.token} ${credentials.ca} ${credentials.certificate}`;

export type NodeConnection = ReturnType<typeof connectToNode>;

/**
 * `url`: such as `http://127.0.0.1:8001`. `readCredentials` is called for each stream and after each refusal or failure,
 * because the credentials may have been renewed.
 */
export function connectToNode(
  url: string,
  channel: string,
  readCredentials = (): AnyCredentials => ({}),
) {
  const origin = url.replace(/\/$/, '');
  const base = `${origin}/v1/channels/${encodeURIComponent(channel)}`;
  let credentials = readCredentials();
  let send = fetchWith(credentials);
  let sockets: PostSocket[] = [];
  const submitUrl = new URL(`${base}/transactions?wait=admitted`);

  function close(): void {
    for (const socket of sockets) socket.close();
  }

  function renew(): void {
    const next = readCredentials();
    if (keyOf(next) === keyOf(credentials)) return;
    [credentials, send] = [next, fetchWith(next)];
    close();
  }

  function renewAndThrow(error: unknown): never {
    renew();
    throw error;
  }

  function openSocket(): PostSocket {
    sockets = sockets.filter(({ isClosed }) => !isClosed);
    // An orderer that never responds must not take all file descriptors.
    if (sockets.length === socketsMax) sockets.shift()!.close();
    const socket = new PostSocket(submitUrl, credentials);
    sockets.push(socket);
    return socket;
  }

  const fetch: Fetch = async (target, init) => {
    const response = await send(target, init).catch(renewAndThrow);
    if (response.status === 401) renew();
    return response;
  };
  const source = httpSource(url, base, fetch);

  return {
    ...source,
    close,

    /** Resolves when the orderer says that it has admitted the envelope. */
    async submit(envelope: Uint8Array): Promise<void> {
      const socket = sockets.find(({ isFree }) => isFree) ?? openSocket();
      const { status, body } = await socket.post(envelope).catch(renewAndThrow);
      if (status === 401) renew();
      if (status !== 200 && status !== 202) throw toFailure(status, body);
    },

    /** Reads blocks from a number on, without end. Returns a function that stops it. */
    follow(from: number, listener: BlockListener): () => void {
      const streamUrl = new URL(`${base}/blocks/stored/stream?from=${from}`);
      renew();
      return readStoredStream(streamUrl, credentials, listener);
    },

    /** Whether the orderer says that it is ready, and which blocks it has. `oldest` is the first that it has not pruned. */
    async state(signal: AbortSignal) {
      const { height, oldest } = await source.state(signal);
      const readiness = await fetch(`${origin}/readyz`, { signal });
      await readBody(readiness, responseBytesMax);
      return { isReady: readiness.ok, height, oldest };
    },
  };
}
