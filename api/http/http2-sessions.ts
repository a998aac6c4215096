/**
 * Serves HTTP/2 connections with the handlers and limits of HTTP/1.1. A browser opens at most six
 * connections to a server; with HTTP/2, all of its streams share one.
 */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import {
  constants,
  createServer,
  type Http2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type Http2Session,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { TLSSocket } from 'node:tls';
import { isAnonymousConnection } from '../../base/limits/connection-limit.ts';
import { EvictionOrder } from '../../base/limits/eviction-order.ts';
import { problem } from './errors.ts';
import type { Limits } from './limits.ts';
import { sendProblem } from './respond.ts';

type Connection = {
  readonly socket: TLSSocket;
  readonly idleTimer: NodeJS.Timeout;
  requestCount: number;
};

/** Requests at a time on one connection. */
const concurrentStreamsMax = 256;
/** Bytes of request bodies that may be under way on one connection. */
const windowBytes = 1 << 20;
/** A response without progress is cancelled after this time, which is above the longest wait. */
const stalledTimeoutMs = 300_000;

/**
 * A server that listens to all of these does not send `100 Continue` itself. `bodies.ts` does that, once the
 * headers are accepted.
 */
export const requestEvents = ['request', 'checkContinue', 'checkExpectation'];

export const slowRequestProblem = problem('slow-request', 'The request was not complete in time.');

export class Http2Sessions {
  readonly #limits: Limits;
  readonly #serve: RequestListener;
  readonly #server: Http2Server;
  readonly #connections = new Map<Http2Session, Connection>();
  readonly #requests = new Map<ServerHttp2Stream, Connection>();
  /** Those that came on a connection without credentials. */
  readonly #anonymousRequests = new EvictionOrder<ServerHttp2Stream, Connection>();

  constructor(limits: Limits, serve: RequestListener) {
    this.#limits = limits;
    this.#serve = serve;
    this.#server = createServer({
      // In MiB. It counts unread responses, which `response-buffers.ts` limits.
      maxSessionMemory: 64 + Math.ceil(limits.unreadResponseBytesMax / 2 ** 20),
      settings: {
        maxConcurrentStreams: concurrentStreamsMax,
        maxHeaderListSize: limits.headerBytesMax,
        initialWindowSize: windowBytes,
      },
    });
    for (const event of requestEvents) {
      this.#server.on(event, (request, response) => this.#onRequest(request, response));
    }
  }

  accept(socket: TLSSocket): void {
    this.#server.once('session', (session) => this.#onSession(session, socket));
    this.#server.emit('connection', socket);
  }

  /** Ends each connection after the responses that are due. */
  close(): void {
    for (const session of this.#connections.keys()) session.close();
  }

  #onSession(session: ServerHttp2Session, socket: TLSSocket): void {
    const { headersTimeoutMs, keepAliveTimeoutMs } = this.#limits;
    // Not the timeout of the session, which a client could put off with pings.
    const idleTimer = setTimeout(() => {
      if (connection.requestCount > 0) return;
      session.close();
      setTimeout(() => socket.destroy(), headersTimeoutMs).unref();
    }, keepAliveTimeoutMs).unref();
    const connection = { socket, idleTimer, requestCount: 0 };
    this.#connections.set(session, connection);
    session.setLocalWindowSize(windowBytes);
    socket.once('end', () => socket.destroy());
    socket.once('close', () => {
      clearTimeout(idleTimer);
      this.#connections.delete(session);
    });
  }

  #onRequest(request: Http2ServerRequest, response: Http2ServerResponse): void {
    const { stream } = request;
    const connection = stream.session && this.#connections.get(stream.session);
    if (connection === undefined || !this.#makeRoom()) {
      stream.close(constants.NGHTTP2_REFUSED_STREAM);
      return;
    }
    const exchange = asHttp1(request, response, connection.socket);
    const onSlowRequest = (): void => {
      if (stream.state.remoteClose === 1) return;
      if (!response.headersSent) sendProblem(...exchange, slowRequestProblem, {});
      stream.close();
    };
    const timer = stream.endAfterHeaders
      ? undefined
      : setTimeout(onSlowRequest, this.#limits.requestTimeoutMs);
    stream.setTimeout(stalledTimeoutMs, () => exchange[1].destroy());
    this.#requests.set(stream, connection);
    if (isAnonymousConnection(connection.socket)) this.#anonymousRequests.add(stream, connection);
    connection.requestCount++;
    stream.once('close', () => {
      clearTimeout(timer);
      this.#requests.delete(stream);
      this.#anonymousRequests.delete(stream);
      if (--connection.requestCount === 0) connection.idleTimer.refresh();
    });
    // Node would keep a body that is not read, up to the window of each stream.
    if (request.method !== 'POST') request.resume();
    this.#serve(...exchange);
  }

  /**
   * False if there is no room for another request. Each takes as much memory as a connection of
   * HTTP/1.1, and has the same limit. Requests of clients without credentials give way.
   */
  #makeRoom(): boolean {
    while (this.#requests.size >= this.#limits.connectionsMax) {
      const stream = this.#anonymousRequests.first;
      if (stream === undefined) return false;
      this.#anonymousRequests.delete(stream);
      // Its client may have shown credentials since.
      if (!isAnonymousConnection((this.#requests.get(stream) as Connection).socket)) continue;
      this.#requests.delete(stream);
      stream.destroy(new Error('request cancelled to make room'));
    }
    return true;
  }
}

/** Adds what Node's objects for HTTP/2 lack, compared with those for HTTP/1.1. */
function asHttp1(
  request: Http2ServerRequest,
  response: Http2ServerResponse,
  socket: TLSSocket,
): [IncomingMessage, ServerResponse] {
  const { stream, headers } = request;
  headers.host = headers[':authority'] ?? headers.host;
  // Node has another object for each request, and what is known of a client belongs to the connection.
  Object.defineProperty(request, 'socket', { value: socket });
  const isClosed = { get: () => stream.destroyed || stream.closed };
  Object.defineProperty(request, 'aborted', isClosed);
  const { writeHead } = response;
  Object.defineProperties(response, {
    destroyed: isClosed,
    // Without an error, the client would take the part that it has for the whole response.
    destroy: { value: () => stream.destroy(new Error('response cancelled')) },
    writeHead: {
      value(status: number, { connection: _, ...others }: Record<string, string> = {}) {
        // The rest of the body is not needed any more.
        request.resume();
        return response.headersSent
          ? response
          : Reflect.apply(writeHead, response, [status, others]);
      },
    },
  });
  return [request, response] as unknown as [IncomingMessage, ServerResponse];
}
