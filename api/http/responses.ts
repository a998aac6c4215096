/** What a handler returns: a response, a long response in parts, a stream, or a problem. */

import { createHash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { escapeTexts } from '../../base/terminal-text.ts';
import { parsePosition } from '../formats/positions.ts';
import { type Problem, type ProblemCode, problems } from './errors.ts';
import { eventStreamHeaders, formatEvent, retryText } from './event-stream.ts';
import { eventsType, jsonType, problemType, textType } from './media-types.ts';

export type ResponseHeaders = Readonly<Record<string, string>>;

export type HttpResponse = {
  readonly kind: 'response';
  readonly status: number;
  readonly type: string;
  readonly body: string | Uint8Array;
  readonly headers: ResponseHeaders;
};

/**
 * A response of several megabytes. The next part is made when the client has read the previous one.
 */
export type PartsResponse = {
  readonly kind: 'parts';
  readonly type: string;
  readonly headers: ResponseHeaders;
  readonly parts: AsyncGenerator<Uint8Array, void, unknown>;
};

/**
 * A stream of text, long parts as bytes. Each `yield` sends a chunk and returns true if the client
 * read it in time. After false, the generator may yield one final chunk.
 */
export type StreamResponse = {
  readonly kind: 'stream';
  /** Default: server-sent events. */
  readonly type?: string;
  readonly chunks: AsyncGenerator<string | Uint8Array, void, boolean>;
};

export type HandlerResult = HttpResponse | PartsResponse | StreamResponse | Problem;

/** `Cache-Control` for content that never changes: only what the URL names by its hash. */
export const immutable = { 'cache-control': 'public, max-age=31536000, immutable' };
/** For content that may change: caches must revalidate it. It is sent with an ETag. */
export const noCache = { 'cache-control': 'no-cache' };
/** For content that is valid only at the moment of the request. */
export const noStore = { 'cache-control': 'no-store' };

export function httpResponse(
  type: string,
  body: string | Uint8Array,
  headers: ResponseHeaders,
  status = 200,
): HttpResponse {
  return { kind: 'response', status, type, body, headers };
}

export const jsonResponse = (value: object, headers: ResponseHeaders, status = 200): HttpResponse =>
  httpResponse(jsonType, JSON.stringify(value), headers, status);

export const textResponse = (text: string, headers = noStore): HttpResponse =>
  httpResponse(`${textType}; charset=utf-8`, text, headers);

/** A name for this content, from which an ETag is made. */
export const tagOf = (content: string | Uint8Array): string =>
  createHash('sha256').update(content).digest('hex').slice(0, 32);

export const noContent = httpResponse('', '', noStore, 204);

const retryAfterSeconds = 1;

/** The problem document (RFC 9457). `prefix`: the path before all links. */
export function problemResponse(
  problem: Problem,
  requestId: string,
  requestHeaders: IncomingHttpHeaders = {},
  prefix = '',
): HttpResponse {
  const { code, detail } = problem;
  const extensions = escapeTexts(problem.extensions);
  const { status, title } = problems[code];
  const cursor = parsePosition(String(requestHeaders['last-event-id']));
  if (cursor !== undefined && (status >= 500 || code === 'rate-limited')) {
    // An EventSource that reconnects gives up for good when it gets an error. So it gets a stream
    // that ends at once, and connects again.
    const resume = formatEvent('resume', { from: String(cursor.block), reason: code });
    return httpResponse(eventsType, retryText + resume, eventStreamHeaders);
  }
  const maySucceedLater =
    status === 429 || status === 503 || code === 'no-such-block' || code === 'no-such-transaction';
  const { retryAfter, allow, error } = extensions;
  const headers = {
    ...noStore,
    ...(maySucceedLater && {
      'retry-after': String(Number.isSafeInteger(retryAfter) ? retryAfter : retryAfterSeconds),
    }),
    ...(code === 'method-not-allowed' && isWords(allow) && { allow }),
    ...(status === 401 && { 'www-authenticate': challenge(code, error) }),
  };
  const type = `${prefix}/problems/${code}`;
  const body = { type, title, status, code, detail, instance: requestId, ...extensions };
  return httpResponse(problemType, JSON.stringify(body), headers, status);
}

/** The sidecar passes on the extensions of an orderer, which must not write other things into a header. */
const isWords = (value: unknown): value is string =>
  typeof value === 'string' && /^[\w, ]+$/.test(value);

/** RFC 6750 §3. */
function challenge(code: ProblemCode, error: unknown): string {
  if (code === 'bad-signature') return 'Envelope-Signature';
  return `Bearer realm="verbatim"${isWords(error) ? `, error="${error}"` : ''}`;
}

const longTextLength = 1 << 14;

/**
 * Returns a long text as bytes. Node would copy it into a buffer of three times its length, until the
 * client has read it.
 */
export const compactText = (text: string): string | Uint8Array =>
  text.length > longTextLength ? Buffer.from(text) : text;
