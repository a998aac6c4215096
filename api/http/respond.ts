/**
 * Writes responses where fastify is not involved: on other ports, before a request reaches it, and
 * on the connections of simple submissions.
 */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Problem } from './errors.ts';
import { type HttpResponse, problemResponse, type ResponseHeaders } from './responses.ts';

/**
 * The path under which a proxy serves this orderer, from `X-Forwarded-Prefix`; empty without one.
 * Links in responses begin with it.
 */
export function forwardedPrefix({ headers }: Pick<IncomingMessage, 'headers'>): string {
  const prefix = headers['x-forwarded-prefix'];
  return typeof prefix === 'string' && /^(\/[\w.~-]+)+\/?$/.test(prefix)
    ? prefix.replace(/\/$/, '')
    : '';
}

export function sendProblem(
  request: IncomingMessage,
  response: ServerResponse,
  problem: Problem,
  moreHeaders: ResponseHeaders,
): void {
  const id = moreHeaders['x-request-id'] ?? '';
  const prefix = forwardedPrefix(request);
  const { status, type, body, headers } = problemResponse(problem, id, request.headers, prefix);
  const content = { 'content-type': type, 'content-length': Buffer.byteLength(body) };
  response.writeHead(status, { ...moreHeaders, ...headers, ...content });
  response.end(body);
}

/** Returns a complete HTTP response, for a connection on which no valid request was received. */
export function rawProblemResponse(problem: Problem, requestId: string): string {
  const headers = { 'x-request-id': requestId, connection: 'close' };
  return formatResponse(problemResponse(problem, requestId), headers);
}

/** A complete HTTP response with a text body. No header may come from a client. */
export function formatResponse(
  { status, type, body, headers }: HttpResponse,
  moreHeaders: ResponseHeaders,
): string {
  return (
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n` +
    formatHeaders(moreHeaders) +
    formatHeaders(headers) +
    `content-type: ${type}\r\n` +
    `date: ${formatDate()}\r\n` +
    `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`
  );
}

let lastDate = { second: 0, text: '' };

/** The header `Date` changes once in a second, and so is formatted only then. */
function formatDate(): string {
  const second = Math.floor(Date.now() / 1000);
  if (second !== lastDate.second)
    lastDate = { second, text: new Date(1000 * second).toUTCString() };
  return lastDate.text;
}

function formatHeaders(headers: ResponseHeaders): string {
  let lines = '';
  for (const name in headers) lines += `${name}: ${headers[name]}\r\n`;
  return lines;
}
