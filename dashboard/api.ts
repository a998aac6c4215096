/** Requests to the orderer that served the page, with the user's token. */
import type { ProblemJson } from '../api/formats/json-types.ts';
import { attempt } from '../base/attempt.ts';
import { readStored, writeStored } from './storage.ts';

/** With a final slash. Each channel has its own. */
export const baseUrl = new URL('.', location.origin + location.pathname);

/** The base URL without the name of a channel. */
export const ordererUrl = new URL(baseUrl.href.replace(/\/channels\/[^/]+\/$/, '/'));

/** True if an orderer for Fabric served the page. Its URLs are the same as those of a REST orderer. */
export const isFabric = document.querySelector('meta[name="fabric-orderer"]') !== null;
export const networkCommand = `verbatim ${isFabric ? 'fabric ' : ''}network`;

/** The time until an orderer counts as silent, and the time for a body of many megabytes. */
const headersTimeoutMs = 8_000;
const bodyTimeoutMs = 120_000;
const retryAfterSecondsMax = 60;

/** The code of a request that got no response from the orderer itself. */
export const unreachable = 'unreachable';

export class RequestError extends Error {
  /** A problem code of the API, or `unreachable`. */
  readonly code: string;
  readonly title: string;

  constructor({ code, title, detail }: Pick<ProblemJson, 'code' | 'title' | 'detail'>) {
    super(`${detail}`);
    this.code = `${code}`;
    this.title = `${title}`;
  }
}

export function hasCode(error: unknown, ...codes: readonly string[]): error is RequestError {
  return error instanceof RequestError && codes.includes(error.code);
}

const tokenName = `token ${ordererUrl.pathname}`;
export const getToken = (): string | undefined => readStored('sessionStorage', tokenName);
export const setToken = (token: string | undefined): void =>
  writeStored('sessionStorage', tokenName, token);

/** Set while requests wait for the end of a rate limit, and for a while after it. */
export const rateLimit = { shownUntilMs: 0, onChange: (): void => {} };

export async function getJson<T>(path: string, signal?: AbortSignal): Promise<T> {
  return parseJson(await getBytes(path, signal, 'application/json'));
}

/** `next`: the block and the index at which the next page begins. */
export async function getList<T>(path: string, signal: AbortSignal) {
  const { response, body } = await get(path, 'application/json', signal);
  const [, from, index] = /\?from=(\d+)&index=(\d+)/.exec(response.headers.get('link') ?? '') ?? [];
  return {
    items: parseJson<readonly T[]>(body),
    next: from && index ? { from, index } : undefined,
  };
}

function parseJson<T>(bytes: Uint8Array): T {
  try {
    return JSON.parse(new TextDecoder().decode(bytes)) as T;
  } catch {
    throw unreachableError('The response is not JSON. It may be the page of a proxy.');
  }
}

export async function getBytes(
  path: string,
  signal?: AbortSignal,
  accept = 'application/octet-stream',
): Promise<Uint8Array> {
  return (await get(path, accept, signal)).body;
}

/** Waits as long as the orderer asks for with a 429. Throws a RequestError for other problems. */
async function get(path: string, accept: string, signal: AbortSignal | undefined) {
  for (;;) {
    const { response, body } = await send(path, accept, signal);
    const { status, headers } = response;
    const type = headers.get('content-type') ?? '';
    // An orderer that is not ready responds with 503 and its checks.
    if (response.ok || (path === 'readyz' && status === 503 && type.startsWith(accept)))
      return { response, body };
    if (status !== 429) throw readProblem(status, type, body);
    const seconds = Math.min(Number(headers.get('retry-after')) || 1, retryAfterSecondsMax);
    const waitMs = 1000 * Math.max(1, seconds);
    rateLimit.shownUntilMs = performance.now() + waitMs + 3000;
    rateLimit.onChange();
    await new Promise((resolve) => setTimeout(resolve, waitMs));
  }
}

async function send(path: string, accept: string, signal: AbortSignal | undefined) {
  const token = getToken();
  const timeout = new AbortController();
  let timer = setTimeout(() => timeout.abort(), headersTimeoutMs);
  try {
    const response = await fetch(new URL(path, baseUrl), {
      headers: { accept, ...(token !== undefined && { authorization: `Bearer ${token}` }) },
      // Nothing of the chain stays in the browser after the user has signed out.
      cache: 'no-store',
      signal: signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal,
    });
    clearTimeout(timer);
    timer = setTimeout(() => timeout.abort(), bodyTimeoutMs);
    return { response, body: new Uint8Array(await response.arrayBuffer()) };
  } catch {
    signal?.throwIfAborted();
    throw unreachableError(
      timeout.signal.aborted ? 'The request timed out.' : 'The connection failed.',
    );
  } finally {
    clearTimeout(timer);
  }
}

function readProblem(status: number, type: string, body: Uint8Array): RequestError {
  const isProblem = type.startsWith('application/problem+json');
  // A damaged problem is reported like the page of a proxy.
  const problem = isProblem ? attempt(() => new RequestError(parseJson(body))) : undefined;
  return problem ?? unreachableError(`A proxy responded with status ${status}.`);
}

function unreachableError(detail: string): RequestError {
  return new RequestError({ code: unreachable, title: 'The orderer does not respond', detail });
}

/** The command that makes the same request in a POSIX shell. */
export function curlLine(path: string, ...options: readonly string[]): string {
  const url = `'${new URL(path, baseUrl).href.replaceAll("'", "'\\''")}'`;
  const token = getToken() === undefined ? [] : ['-H "Authorization: Bearer $VERBATIM_TOKEN"'];
  return ['curl', ...token, ...options, url].join(' ');
}
