/** Writes responses, problems and streams to Node's response object. */
import {
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { HttpResponse, PartsResponse, StreamResponse } from '../rest/route.ts';
import { isRetryable, type Problem, problemBody, problems } from './errors.ts';
import { eventStreamHeaders, formatEvent, parsePosition, retryText } from './event-stream.ts';
import type { ResponseBufferLimit } from './response-buffers.ts';

/** Headers that the dispatcher adds to every response. */
export type CommonHeaders = Record<string, string>;

export function sendResponse(
  request: IncomingMessage,
  response: ServerResponse,
  { status, type, body, headers }: HttpResponse,
  common: CommonHeaders,
): void {
  const { etag } = headers;
  if (etag !== undefined && matchesEtag(etag, request.headers['if-none-match'])) {
    response.writeHead(304, { ...common, ...headers }).end();
    return;
  }
  if (status === 204) {
    response.writeHead(status, { ...common, ...headers }).end();
    return;
  }
  const content = typeof body === 'string' ? compactText(body) : body;
  const allHeaders: OutgoingHttpHeaders = Object.assign(common, headers);
  allHeaders['content-type'] = type;
  allHeaders['content-length'] = Buffer.byteLength(content);
  response.writeHead(status, allHeaders).end(content);
}

/**
 * Writes the parts at the speed of the client. Throws if a part cannot be made; the caller then closes
 * the connection, so that the client notices that the body is incomplete.
 */
export async function sendParts(
  request: IncomingMessage,
  response: ServerResponse,
  { type, parts, headers }: PartsResponse,
  common: CommonHeaders,
  buffers: ResponseBufferLimit,
): Promise<void> {
  const { etag } = headers;
  const isUnchanged = etag !== undefined && matchesEtag(etag, request.headers['if-none-match']);
  const { 'content-length': _, ...headersWithoutLength } = headers;
  if (isUnchanged) response.writeHead(304, { ...common, ...headersWithoutLength });
  else response.writeHead(200, { ...common, ...headers, 'content-type': type });
  if (!isUnchanged && request.method !== 'HEAD') {
    for await (const part of parts) {
      if (!response.write(part)) await waitForDrain(response, forever, buffers);
      if (response.destroyed) break;
    }
  }
  response.end();
}

/** The longest time of a timer. */
const forever = 2 ** 31 - 1;
const longTextLength = 1 << 14;

/**
 * Returns a long text as bytes. Node would copy it into a buffer of three times its length, until the
 * client has read it.
 */
export const compactText = (text: string): string | Uint8Array =>
  text.length > longTextLength ? Buffer.from(text) : text;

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

/** True if the client already has this representation (RFC 9110 §13.1.2). */
function matchesEtag(etag: string, ifNoneMatch: string | undefined): boolean {
  if (ifNoneMatch === undefined) return false;
  const tags = ifNoneMatch.split(',').map((tag) => tag.trim().replace(/^W\//, ''));
  return tags.includes(etag) || tags.includes('*');
}

const problemType = 'application/problem+json';
const retryAfterSeconds = 1;

export function sendProblem(
  request: IncomingMessage,
  response: ServerResponse,
  problem: Problem,
  common: CommonHeaders,
): void {
  const position = parsePosition(String(request.headers['last-event-id']));
  const isTemporary = problems[problem.code].status >= 500 || problem.code === 'rate-limited';
  if (position !== undefined && isTemporary) {
    postponeStream(response, position, problem, common);
    return;
  }
  const body = problemBody(problem, common['x-request-id'] ?? '', forwardedPrefix(request));
  response.writeHead(problems[problem.code].status, {
    ...common,
    ...problemHeaders(problem),
    'content-length': Buffer.byteLength(body),
  });
  response.end(body);
}

/**
 * An EventSource that reconnects gives up for good when it gets an error. It gets a stream that ends
 * at once, and comes back.
 */
function postponeStream(
  response: ServerResponse,
  position: number,
  { code }: Problem,
  common: CommonHeaders,
): void {
  const resume = formatEvent('resume', { from: String(position + 1), reason: code });
  response.writeHead(200, { ...common, ...eventStreamHeaders });
  response.end(retryText + resume);
}

function problemHeaders({ code, extensions }: Problem): CommonHeaders {
  return {
    'content-type': problemType,
    'cache-control': 'no-store',
    ...(isRetryable(code) && {
      'retry-after': String(extensions['retryAfter'] ?? retryAfterSeconds),
    }),
    ...(code === 'method-not-allowed' && { allow: String(extensions['allow']) }),
    ...(problems[code].status === 401 && { 'www-authenticate': challenge(code, extensions) }),
  };
}

/** RFC 6750 §3. */
function challenge(code: Problem['code'], { error }: Problem['extensions']): string {
  if (code === 'bad-signature') return 'Envelope-Signature';
  return `Bearer realm="verbatim"${error === undefined ? '' : `, error="${error}"`}`;
}

/** Returns a complete HTTP response, for a connection on which no valid request was received. */
export function rawProblemResponse(problem: Problem, requestId: string): string {
  return formatProblem(problem, { 'x-request-id': requestId, connection: 'close' });
}

/** The problem as a complete HTTP response. */
export function formatProblem(problem: Problem, common: CommonHeaders): string {
  const body = problemBody(problem, common['x-request-id'] ?? '');
  return formatResponse(problems[problem.code].status, [common, problemHeaders(problem)], body);
}

/** A complete HTTP response. Names and values of headers must not come from a client. */
export function formatResponse(
  status: number,
  headers: readonly Readonly<Record<string, string>>[],
  body: string,
): string {
  let text = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`;
  for (const some of headers) for (const name in some) text += `${name}: ${some[name]}\r\n`;
  return `${text}date: ${httpDate()}\r\ncontent-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
}

const lastDate = { second: 0, text: '' };

/** The time for the header `Date`, formatted once in a second. */
function httpDate(): string {
  const second = Math.floor(Date.now() / 1000);
  if (second !== lastDate.second) {
    lastDate.second = second;
    lastDate.text = new Date(1000 * second).toUTCString();
  }
  return lastDate.text;
}

type StreamOptions = {
  readonly slowReaderTimeoutMs: number;
  readonly buffers: ResponseBufferLimit;
  /** False ends the stream: its client has lost its role. */
  readonly mayRead: () => boolean;
};

/**
 * Writes a stream at the speed of its client: the next chunk is generated only when the previous
 * one has left the send buffer. If that takes longer than `slowReaderTimeoutMs`, the generator
 * receives `false` and ends the stream; the client has the same time again to read the last chunk.
 */
export async function sendStream(
  request: IncomingMessage,
  response: ServerResponse,
  { chunks, type }: StreamResponse,
  common: CommonHeaders,
  { slowReaderTimeoutMs, buffers, mayRead }: StreamOptions,
): Promise<void> {
  response.writeHead(200, {
    ...common,
    ...eventStreamHeaders,
    ...(type && { 'content-type': type }),
  });
  response.flushHeaders();
  if (request.method !== 'HEAD') {
    let chunk = await chunks.next();
    while (!chunk.done && !response.destroyed && mayRead()) {
      const inTime =
        response.write(chunk.value) || (await waitForDrain(response, slowReaderTimeoutMs, buffers));
      chunk = await chunks.next(inTime);
    }
  }
  await chunks.return();
  response.end();
  if (
    !response.writableFinished &&
    !(await waitForEvent(response, 'finish', slowReaderTimeoutMs))
  ) {
    response.destroy();
  }
}

/** Counts the unread part of the response towards the limit of `buffers` until the client has read it. */
async function waitForDrain(
  response: ServerResponse,
  ms: number,
  buffers: ResponseBufferLimit,
): Promise<boolean> {
  buffers.add(response);
  const inTime = await waitForEvent(response, 'drain', ms);
  buffers.remove(response);
  return inTime;
}

/** Resolves to true on the event or when the response closes, and to false after `ms`. */
function waitForEvent(
  response: ServerResponse,
  event: 'drain' | 'finish',
  ms: number,
): Promise<boolean> {
  if (response.destroyed) return Promise.resolve(true);
  return new Promise((resolve) => {
    const settle = (inTime: boolean): void => {
      clearTimeout(timer);
      response.off(event, onEvent).off('close', onEvent);
      resolve(inTime);
    };
    const onEvent = (): void => settle(true);
    const timer = setTimeout(() => settle(false), ms);
    response.on(event, onEvent).on('close', onEvent);
  });
}
