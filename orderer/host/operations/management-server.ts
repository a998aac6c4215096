/**
 * HTTP servers for administrators and monitoring: TLS with client certificates, limits, and an ID for
 * each request.
 */
import { constants, randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import {
  createServer as createTlsServer,
  Server as HttpsServer,
  type ServerOptions,
} from 'node:https';
import type { TLSSocket } from 'node:tls';
import { ConnectionLimit, keepConnection } from '../../../api/limits/connection-limit.ts';
import type { TlsFiles } from '../../../fabric/settings/tls-files.ts';
import { TlsTrust } from '../../../fabric/tls/peer-certificate.ts';
import type { Log } from '../../observability/log.ts';

export type Handler = (
  request: IncomingMessage,
  response: ServerResponse,
  path: string,
) => void | Promise<void>;

const connectionsMax = 500;
/** For a whole request. */
const requestTimeoutMs = 10_000;
const closeTimeoutMs = 5_000;

/** By server: the authorities of its clients. */
const trusts = new WeakMap<Server, TlsTrust>();
/** Connections with a client certificate that these authorities have issued. */
const verified = new WeakSet<object>();

/** Those of TLS 1.2 with forward secrecy that Fabric accepts, and all of TLS 1.3. */
const ciphers = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES256-GCM-SHA384',
].join(':');

/**
 * The caller calls `listen`. `tls`: undefined for plain HTTP. A client certificate is verified if
 * there is one, and required if `clientAuthRequired` is true.
 */
export function createHttpServer(tls: TlsFiles | undefined, log: Log, handler: Handler): Server {
  const limits = {
    headersTimeout: requestTimeoutMs,
    requestTimeout: requestTimeoutMs,
    connectionsCheckingInterval: 1_000,
  };
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    if (!request.socket.destroyed) void serve(request, response, handler, log);
  };
  const server =
    tls === undefined
      ? createServer(limits, listener)
      : createTlsServer(
          // `onHandshake` verifies certificates, by Fabric's rules.
          {
            ...limits,
            ...tlsOptions(tls),
            rejectUnauthorized: false,
            handshakeTimeout: requestTimeoutMs,
          },
          listener,
        );
  const limit = new ConnectionLimit({ countMax: connectionsMax });
  server.prependListener('connection', (socket) => limit.add(socket));
  if (tls === undefined) return server;
  trusts.set(server, trustOf(tls));
  const refuse = ({ remoteAddress }: TLSSocket, message: string, why: string): void =>
    log({ level: 'warn', message, why, remoteAddress });
  const onHandshake = (socket: TLSSocket): void => {
    // It would replace the certificate after its check.
    socket.disableRenegotiation();
    if (!tls.clientAuthRequired && socket.getPeerCertificate()?.raw === undefined) return;
    const problem = (trusts.get(server) as TlsTrust).findProblem(socket, 'client');
    if (problem === undefined) {
      verified.add(socket);
      keepConnection(socket);
      return;
    }
    refuse(socket, 'client certificate refused', problem);
    socket.destroy();
  };
  server.prependListener('secureConnection', onHandshake);
  server.on('tlsClientError', (error: Error & { readonly reason?: string }, socket: TLSSocket) =>
    refuse(socket, 'TLS handshake failed', error.reason ?? error.message),
  );
  return server;
}

function trustOf({ clientRoots, handshakeTimeShiftMs }: TlsFiles): TlsTrust {
  return new TlsTrust(clientRoots, handshakeTimeShiftMs);
}

/** Options of a server with these files. */
export function tlsOptions({
  certificate,
  privateKey,
  clientAuthRequired,
  clientRoots,
}: TlsFiles): ServerOptions {
  return {
    cert: certificate,
    key: privateKey,
    // Without a list, Node would accept clients of all public authorities.
    ca: [...clientRoots],
    requestCert: true,
    rejectUnauthorized: clientAuthRequired,
    minVersion: 'TLSv1.2',
    ciphers,
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Uses other certificates for new connections. `clientAuthRequired` stays. */
export function setHttpTls(server: Server, tls: TlsFiles): void {
  if (server instanceof HttpsServer) server.setSecureContext(tlsOptions(tls));
  trusts.set(server, trustOf(tls));
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  handler: Handler,
  log: Log,
): Promise<void> {
  response.setHeader('X-Request-Id', request.headers['x-request-id'] ?? randomUUID());
  try {
    const [path = ''] = (request.url ?? '').split('?');
    await handler(request, response, path);
  } catch (error) {
    log({ level: 'error', message: 'request failed', reason: String(error) });
    if (response.headersSent) response.destroy();
    else sendJson(response, 500, { error: 'internal error' });
  }
}

/** True if the client has a certificate that the server's authorities issued. */
export function hasClientCertificate(request: IncomingMessage): boolean {
  return verified.has(request.socket);
}

/** Ends the response with one line of JSON, as Fabric does. */
export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  // A client that is still sending cannot use the connection for its next request.
  if (!response.req.complete) response.setHeader('Connection', 'close');
  response.writeHead(status, { 'Content-Type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}

export function sendNotFound(response: ServerResponse): void {
  response.writeHead(404, { 'Content-Type': 'text/plain; charset=utf-8' });
  response.end('404 page not found\n');
}

/** Resolves when the running requests are answered, or have taken too long. */
export function closeHttpServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    const timeout = setTimeout(() => server.closeAllConnections(), closeTimeoutMs);
    server.close(() => {
      clearTimeout(timeout);
      resolve();
    });
  });
}
