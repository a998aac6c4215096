/**
 * Node's HTTP server with the limits of the REST interface. Requests that Node itself rejects get a
 * problem document, too.
 */

import { randomUUID } from 'node:crypto';
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { Http2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { createConnectionLimit, isExcessConnection } from '../../base/limits/connection-limit.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { type Problem, problem } from './errors.ts';
import { Http2Sessions, requestEvents, slowRequestProblem } from './http2-sessions.ts';
import {
  createKeyAcceptor,
  hasUnreadHello,
  type KeyAcceptorOptions,
  provedKeyOf,
} from './key-handshakes.ts';
import type { Limits } from './limits.ts';
import { rawProblemResponse, sendProblem } from './respond.ts';
import { hostPattern } from './simple-head.ts';
import { type Accept, createTlsAcceptor, type TlsCredentials } from './tls-handshakes.ts';

export type HttpServerOptions = {
  /** Undefined: plain HTTP. */
  readonly getTls?: (() => TlsCredentials) | undefined;
  /** Undefined: the server accepts no key connections. */
  readonly getKeys?: KeyAcceptorOptions['getKeys'] | undefined;
  /** Gets each connection of HTTP/1.1 first. It serves the connection, or gives it to Node's server later. */
  readonly accept?: (socket: Socket, serveByNode: Accept) => void;
};

const nodeOptionsOf = (limits: Limits) => ({
  noDelay: true,
  keepAliveTimeout: limits.keepAliveTimeoutMs,
  maxHeaderSize: limits.headerBytesMax,
  headersTimeout: limits.headersTimeoutMs,
  requestTimeout: limits.requestTimeoutMs,
  connectionsCheckingInterval: limits.timeoutCheckIntervalMs,
  // Node would respond without a body. A hook rejects such a request instead.
  requireHostHeader: false,
});

/**
 * With TLS, clients choose between HTTP/2 and HTTP/1.1. `close` and `closeAllConnections` of the
 * server apply to both. `serve` calls `keepConnection` for clients with credentials.
 */
export function createHttpServer(
  limits: Limits,
  serve: RequestListener,
  { getTls, getKeys, accept }: HttpServerOptions,
): Server {
  const server = createServer(nodeOptionsOf(limits));
  const serveInTurn = guard(onePerConnection(serve));
  for (const event of requestEvents) server.on(event, serveInTurn);
  // Node's own listener is taken off the server, so that each connection can be sorted first: by key handshake or
  // TLS, then by the version of HTTP, and last by whether `accept` serves it. The rest goes to that listener.
  const [nodeListener] = server.listeners('connection');
  const serveByNode = (socket: Socket): void => void nodeListener?.call(server, socket);
  const serveHttp1 = (socket: Socket, handOver = serveByNode): void =>
    accept && !isExcessConnection(socket) ? accept(socket, handOver) : serveByNode(socket);
  const acceptKeysOr = (onOther: Accept) =>
    getKeys === undefined
      ? onOther
      : createKeyAcceptor({
          getKeys,
          getTls,
          timeoutMs: limits.headersTimeoutMs,
          // Only fastify's hooks can wait for the check of a proposal.
          onConnection: (socket) =>
            (provedKeyOf(socket)?.attachment ? serveByNode : serveHttp1)(socket),
          onOther,
        });
  server.removeAllListeners('connection');
  limitConnections(server, limits);
  if (getTls === undefined) {
    // `accept` hands over whatever is no submission, so submissions pass no test for TLS.
    const acceptHello = acceptKeysOr(serveByNode);
    const handOver = (socket: Socket) =>
      (hasUnreadHello(socket) ? acceptHello : serveByNode)(socket);
    return server.on('connection', (socket) => serveHttp1(socket, handOver));
  }

  const sessions = new Http2Sessions(limits, guard(serve));
  const acceptTls = createTlsAcceptor({
    getCredentials: getTls,
    timeoutMs: limits.headersTimeoutMs,
    onConnection(socket) {
      if (socket.alpnProtocol === 'h2') sessions.accept(socket);
      else serveHttp1(socket);
    },
  });
  const { close } = server;
  server.close = (callback) => {
    sessions.close();
    return close.call(server, callback);
  };
  return server.on('connection', acceptKeysOr(acceptTls));
}

/** Maximum number of pipelined requests that wait on one connection. */
const pipelinedRequestsMax = 16;

/**
 * Serves the pipelined requests of a connection one at a time, which bounds the memory they use.
 */
function onePerConnection(serve: RequestListener): RequestListener {
  const connectionOf = oncePerObject((_: Socket) => ({
    isServing: false,
    waiting: [] as (() => void)[],
  }));
  return (request, response) => {
    const { socket } = request;
    const connection = connectionOf(socket);
    const start = (): void => {
      connection.isServing = true;
      response.on('close', () => {
        connection.isServing = false;
        if (!socket.destroyed) connection.waiting.shift()?.();
      });
      serve(request, response);
    };
    if (!connection.isServing) start();
    else if (connection.waiting.push(start) > pipelinedRequestsMax) socket.destroy();
  };
}

const limitProblem = problem('too-many-connections', 'The limit of open connections is reached.');

/** Rejects requests on connections above the limit, and those whose host is ambiguous. */
function guard(serve: RequestListener): RequestListener {
  return (request, response) => {
    const reason = isExcessConnection(request.socket) ? limitProblem : checkHost(request);
    if (reason === undefined) return serve(request, response);
    sendProblem(request, response, reason, { 'x-request-id': randomUUID(), connection: 'close' });
    // HTTP/2 has no header that closes the connection.
    (request as { stream?: Http2Stream }).stream?.session?.close();
  };
}

/** RFC 9112 §3.2. Node keeps the first of several lines, and a proxy may have used another. */
function checkHost({ headers, rawHeaders }: IncomingMessage): Problem | undefined {
  let count = 0;
  for (let at = 0; at < rawHeaders.length; at += 2)
    if (rawHeaders[at]?.length === 4 && rawHeaders[at]?.toLowerCase() === 'host') count++;
  if (count > 1) return problem('malformed-request', 'The request has several headers `Host`.');
  return hostPattern.test(headers.host ?? '')
    ? undefined
    : problem('malformed-request', 'The header `Host` is not a host with an optional port.');
}

/** Counts the connections of the server, and lets `closeAllConnections` reach all of them. */
function limitConnections(server: Server, limits: Limits): void {
  const addConnection = createConnectionLimit({ countMax: limits.connectionsMax });
  const sockets = new Set<Socket>();
  server.prependListener('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    addConnection(socket);
  });
  const { closeAllConnections } = server;
  server.closeAllConnections = () => {
    closeAllConnections.call(server);
    for (const socket of sockets) socket.destroy();
  };
}

/**
 * Responds to malformed and incomplete requests, and closes the connection. It does not respond while an
 * earlier request waits on it: the client would take the problem for the rejection of that request.
 */
export function rejectOnSocket(error: Error & { code?: string }, socket: Socket, id: string): void {
  const { _httpMessage: due } = socket as Socket & { _httpMessage?: ServerResponse | null };
  const isResponseDue = due?.req.complete === true && !due.writableEnded;
  if (socket.writable && error.code !== 'ECONNRESET' && !isResponseDue) {
    socket.write(rawProblemResponse(problemOf(error), id));
  }
  socket.destroySoon();
}

function problemOf(error: Error & { code?: string }): Problem {
  switch (error.code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return slowRequestProblem;
    case 'HPE_HEADER_OVERFLOW':
      return problem('headers-too-large', 'The headers are too large.');
    default:
      return problem('malformed-request', 'The data received is not an HTTP/1.1 request.');
  }
}
