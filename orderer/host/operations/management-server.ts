/**
 * The HTTP server of a port for operators and monitoring: the server of the REST interface
 * (`api/http/`) with lower limits, and with one plain handler instead of fastify.
 */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createHttpServer, type HttpServerOptions } from '../../../api/http/http-server.ts';
import { defaultLimits } from '../../../api/http/limits.ts';
import type { Log } from '../../observability/log.ts';

export type ManagementOptions = Pick<HttpServerOptions, 'getTls'> & { readonly log: Log };

type Handler = (request: IncomingMessage, response: ServerResponse, path: string) => unknown;

const limits = {
  ...defaultLimits,
  requestTimeoutMs: defaultLimits.headersTimeoutMs,
  connectionsMax: Math.min(500, defaultLimits.connectionsMax),
};
const closeTimeoutMs = 5_000;

/** The caller calls `listen`. A handler that throws causes the status 500. */
export function createManagementServer(
  { getTls, log }: ManagementOptions,
  handler: Handler,
): Server {
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { headers, url = '' } = request;
    try {
      response.setHeader('x-request-id', headers['x-request-id'] ?? randomUUID());
      if (headers.expect?.toLowerCase() === '100-continue') response.writeContinue();
      await handler(request, response, url.split('?', 1)[0] ?? '');
    } catch (error) {
      log({ level: 'error', message: 'request failed', reason: String(error) });
      if (response.headersSent) response.destroy();
      else sendJson(response, 500, { error: 'internal error' });
    }
  };
  return createHttpServer(limits, (request, response) => void serve(request, response), { getTls });
}

/** Ends the response with one line of JSON. */
export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  // A client that is still sending cannot use the connection for its next request.
  const { complete, httpVersionMajor } = response.req;
  if (!complete && httpVersionMajor === 1) response.setHeader('connection', 'close');
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}

export function sendText(response: ServerResponse, status: number, line: string): void {
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' };
  response.writeHead(status, headers).end(`${line}\n`);
}

/** Resolves when the running requests are answered, or have taken too long. */
export async function closeHttpServer(server: Server, timeoutMs = closeTimeoutMs): Promise<void> {
  const timeout = setTimeout(() => server.closeAllConnections(), timeoutMs);
  await new Promise((resolve) => server.close(resolve));
  clearTimeout(timeout);
}
