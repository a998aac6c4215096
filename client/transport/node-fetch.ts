/**
 * `fetch` on Node's HTTP client. Node's own `fetch` takes three times the CPU time for a request, and cannot be given a
 * CA or a key without a second copy of its library. It follows no redirect.
 */
import type { IncomingMessage, RequestOptions } from 'node:http';
import { request as httpsRequest, Agent as TlsAgent } from 'node:https';
import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { Fetch, FetchInit, Reply } from './fetch.ts';

// An import would read all exports of the module, and so load Node's own `fetch`, which delays each command by 30 ms.
const { Agent, request: httpRequest } = process.getBuiltinModule('node:http');

/** As in Node's global agents. A connection is closed after this idle time, before a server or a proxy would do that. */
const pooling = { keepAlive: true, timeout: 5_000 };

/** Without `tls`, it uses Node's global agents, and so the proxy that the process has chosen. */
export function createNodeFetch(tls?: ConnectionOptions): Fetch {
  const agent = tls && new TlsAgent({ ...pooling, ...tls });
  return async (text, init) => {
    const url = new URL(text);
    return url.protocol === 'https:'
      ? send(httpsRequest, url, { agent }, init)
      : send(httpRequest, url, {}, init);
  };
}

/** Sends requests over the connections that `connect` opens, whatever the scheme of their URLs is. */
export function createSocketFetch(connect: (origin: URL) => Promise<Socket>): Fetch {
  const agent = new Agent(pooling);
  agent.createConnection = (options, onSocket) => {
    connect((options as { url: URL }).url).then(
      (socket) => onSocket!(null, socket),
      (error) => onSocket!(error, undefined as never),
    );
    return undefined;
  };
  return async (text, init) => {
    const url = new URL(text);
    const defaultPort = url.protocol === 'https:' ? 443 : 80;
    const options = { agent, url, defaultPort, protocol: 'http:' };
    return send(httpRequest, url, options, init);
  };
}

function send(
  request: typeof httpRequest,
  { hostname, port, pathname, search }: URL,
  options: RequestOptions,
  { method = 'GET', headers, body, signal }: FetchInit,
): Promise<Reply> {
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const failureOf = (cause: unknown): unknown =>
      signal?.aborted ? signal.reason : new TypeError('fetch failed', { cause });
    const host = hostname.startsWith('[') ? hostname.slice(1, -1) : hostname;
    const outgoing = request({ host, port, path: pathname + search, method, headers, ...options });
    // Node's option `signal` takes ten times as long.
    const onAbort = (): void => {
      outgoing.destroy();
      // A request that still waits for its connection reports nothing until it has one.
      reject(signal!.reason);
    };
    // Without this listener, Node closes the connection, and reports neither a response nor an error.
    const onUpgrade = (_: unknown, socket: Socket): void => {
      socket.destroy();
      reject(failureOf(new Error('the server has switched to another protocol')));
    };
    signal?.addEventListener('abort', onAbort);
    outgoing
      .on('close', () => signal?.removeEventListener('abort', onAbort))
      .on('error', (error) => reject(failureOf(error)))
      .on('upgrade', onUpgrade)
      .on('response', (message) => resolve(toReply(message, failureOf)))
      .end(body);
  });
}

function toReply(message: IncomingMessage, failureOf: (cause: unknown) => unknown): Reply {
  const status = message.statusCode!;
  // The connection can be used again after a complete message.
  const cancel = async (): Promise<void> =>
    void (message.complete ? message.resume() : message.destroy());
  let wake = (): void => {};
  const onEvent = (): void => wake();
  const read = async (): Promise<{ value?: Uint8Array }> => {
    for (;;) {
      const value: Buffer | null = message.read();
      if (value !== null) return { value };
      if (message.complete) return {};
      if (message.destroyed) throw failureOf(message.errored);
      await new Promise<void>((resolve) => (wake = resolve));
    }
  };
  const getReader = () => {
    message.on('readable', onEvent).on('close', onEvent);
    return { read, cancel: async () => void message.destroy() };
  };
  return {
    ok: status >= 200 && status < 300,
    status,
    headers: { get: (name) => message.headers[name]?.toString() ?? null },
    body: { getReader, cancel },
  };
}
