/** Sends one request to one orderer and classifies its failures. */

import type { ProblemJson } from '../../api/formats/json-types.ts';
import { concat, fromUtf8 } from '../../ledger/protobuf.ts';
import type { Reason } from '../../ledger/verify/rejection.ts';
import { aggregate } from '../light/source.ts';
import type { Fetch, Reply } from './fetch.ts';
import { platform } from './platform.ts';
import { systemRuntime } from './system-runtime.ts';

/** Maximum size of a problem, and of other responses without blocks or lists. */
export const smallBytesMax = 1 << 16;

/** The orderer rejected the request. `/problems/{code}` on any orderer explains the code. */
export class ProblemError extends Error {
  override readonly name = 'ProblemError';
  readonly code: string;
  readonly problem: ProblemJson;
  /** Time after which the orderer may accept the same request. */
  readonly retryAfterMs: number | undefined;

  constructor(problem: ProblemJson, retryAfterMs?: number) {
    super(problem.detail);
    this.code = problem.code;
    this.problem = problem;
    this.retryAfterMs = retryAfterMs;
  }
}

/** For a rejection that the client has found out itself, in the form in which an orderer would report it. */
export function createProblemError(
  status: number,
  code: string,
  detail: string,
  extensions: object = {},
): ProblemError {
  const names = { type: `/problems/${code}`, title: code, instance: '' };
  return new ProblemError({ ...names, status, code, detail, ...extensions });
}

export const hasProblem = (error: unknown, code: string): error is ProblemError =>
  error instanceof ProblemError && error.code === code;

/** For `catch`: gives the result for the code of a problem, and rethrows any other error. */
export const onProblem =
  <T>(results: Readonly<Record<string, T>>) =>
  (error: unknown): T => {
    if (error instanceof ProblemError && Object.hasOwn(results, error.code))
      return results[error.code]!;
    throw error;
  };

/** There is a response, but it is invalid, or comes from a proxy and not from an orderer. */
export class ResponseError extends Error {
  override readonly name = 'ResponseError';
  /** HTTP status, if the response does not come from an orderer. */
  readonly status: number | undefined;
  /** True if the same request may succeed later. */
  readonly isTemporary: boolean;

  constructor(message: string, isTemporary = false, status?: number) {
    super(message);
    this.isTemporary = isTemporary;
    this.status = status;
  }
}

/** The orderer has done nothing wrong, but its answer does not settle the question yet. It is asked again. */
export class UnsettledError extends ResponseError {
  constructor(message: string) {
    super(message, true);
  }
}

/** The error for a response that a verifier has rejected. */
export const rejectedResponse = (reason: Reason, message: string, isTemporary = false) =>
  Object.assign(new ResponseError(message, isTemporary), { reason });

/** It has no credentials. */
export const plainFetch: Fetch = (url, init) => platform.fetch(url, init);

let chosenFetch = plainFetch;

/** Sends the requests whose caller names no `fetch`. */
export const defaultFetch: Fetch = (url, init) => chosenFetch(url, init);

/** For the command line, all of whose requests have the same credentials. The package does not export it. */
export function setDefaultFetch(send: Fetch): void {
  chosenFetch = send;
}

export type RequestOptions = {
  readonly fetch?: Fetch | undefined;
  readonly accept?: string;
  /** Type of the body; with one, the request is a POST. */
  readonly type?: string;
  readonly body?: Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
};

/**
 * Returns a successful response of the type `accept`. Throws a ProblemError if the orderer rejects
 * the request, a ResponseError if the response is not from an orderer, and the error of `fetch` if
 * there is no response.
 */
export async function request(
  url: string,
  {
    fetch = defaultFetch,
    accept = 'application/json',
    type,
    body,
    headers,
    signal,
  }: RequestOptions,
): Promise<Reply> {
  const response = await fetch(url, {
    method: type === undefined ? 'GET' : 'POST',
    headers: {
      accept,
      // Without it, an orderer takes Node's own `fetch` for a web page. Browsers drop it.
      'sec-fetch-mode': 'cors',
      ...(type !== undefined && { 'content-type': type }),
      ...headers,
    },
    // A faulty orderer could otherwise choose the requests that another server gets.
    redirect: 'manual',
    ...(body && { body }),
    ...(signal && { signal }),
  });
  const contentType = response.headers.get('content-type') ?? '';
  if (response.ok && contentType.startsWith(accept)) return response;
  const problem = response.ok ? undefined : await readProblem(response);
  if (problem !== undefined) {
    const retryAfterSeconds = Number(response.headers.get('retry-after') ?? Number.NaN);
    throw new ProblemError(problem, retryAfterSeconds >= 0 ? 1000 * retryAfterSeconds : undefined);
  }
  void response.body?.cancel().catch(() => {});
  throw foreignResponse(url, response.status, contentType);
}

/** Undefined if the response is not a problem document. */
export async function readProblem(response: Reply): Promise<ProblemJson | undefined> {
  try {
    const problem = JSON.parse(fromUtf8(await readBody(response, smallBytesMax)));
    const isProblem = typeof problem?.code === 'string' && typeof problem.status === 'number';
    return isProblem ? problem : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof ResponseError) return undefined;
    throw error;
  }
}

/** Responses of proxies while an orderer restarts or has too much to do. */
const temporaryStatuses: ReadonlySet<number> = new Set([408, 425, 429, 502, 503, 504]);

function foreignResponse(url: string, status: number, contentType: string): ResponseError {
  const type = contentType.split(';', 1)[0] || 'no content type';
  const advice =
    status === 413
      ? 'a proxy limits the size of requests'
      : 'check the URL, and the proxy in front of the orderer';
  return new ResponseError(
    `${new URL(url).origin} responded with status ${status} and ${type}, which no orderer does: ${advice}`,
    temporaryStatuses.has(status),
    status,
  );
}

/** Reads a whole body. Throws if it is longer than `bytesMax` or incomplete. */
export async function readBody(
  { body }: Reply,
  bytesMax: number,
  onBytes?: (count: number) => void,
): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  if (body === null) return concat(parts);
  const reader = body.getReader();
  let length = 0;
  for (;;) {
    const { value } = await reader.read();
    if (value === undefined) return concat(parts);
    onBytes?.(value.length);
    length += value.length;
    parts.push(value);
    if (length <= bytesMax) continue;
    void reader.cancel().catch(() => {});
    throw new ResponseError(`the response is longer than ${bytesMax} bytes`);
  }
}

export type ResponseContent = {
  readonly status: number;
  readonly headers: Reply['headers'];
  readonly body: Uint8Array;
};

export type FetchOptions = RequestOptions & {
  readonly bytesMax: number;
  /** In ms. A response that may be large gets more time while its bytes arrive. */
  readonly timeoutMs: number;
};

export const timeoutError = (why: string): Error => new DOMException(why, 'TimeoutError');

/**
 * Like `request`, and reads the whole response. Each byte of a large one earns it another millisecond, up to `timeoutMs`
 * from now. So it passes a link of 8 kbit/s, and a liar that sends a byte now and then gains no time.
 */
export async function fetchBody(
  url: string,
  { bytesMax, timeoutMs, signal, ...options }: FetchOptions,
): Promise<ResponseContent> {
  const late = new AbortController();
  let untilMs = systemRuntime.now() + timeoutMs;
  const checkTime = (): void => {
    const leftMs = untilMs - systemRuntime.now();
    if (leftMs >= 1) cancel = systemRuntime.after(leftMs, checkTime);
    else late.abort(timeoutError(`the response has stalled for ${timeoutMs} ms`));
  };
  let cancel = systemRuntime.after(timeoutMs, checkTime);
  const onBytes = (count: number): void => {
    untilMs = Math.min(untilMs + count, systemRuntime.now() + timeoutMs);
  };
  // `AbortSignal.any` takes ten times as long.
  const onAbort = (): void => late.abort(signal!.reason);
  signal?.addEventListener('abort', onAbort);
  try {
    signal?.throwIfAborted();
    const response = await request(url, { ...options, signal: late.signal });
    const body = await readBody(response, bytesMax, bytesMax > smallBytesMax ? onBytes : undefined);
    return { status: response.status, headers: response.headers, body };
  } finally {
    signal?.removeEventListener('abort', onAbort);
    cancel();
  }
}

/**
 * What an orderer has sent in the place of a `T`. It is no `T`, so the compiler does not let it become a result: a result
 * is built from verified blocks, or from the members on which enough orderers agree.
 */
export type Claimed<T> = { readonly [Name in keyof T]?: unknown };

export function parseClaim<T>({ body }: ResponseContent): Claimed<T> {
  const value = parseJson<unknown>(body);
  if (typeof value === 'object' && value !== null) return value;
  throw new ResponseError('the response is not a JSON object');
}

export function parseJson<T>(body: Uint8Array): T {
  try {
    return JSON.parse(fromUtf8(body)) as T;
  } catch {
    throw new ResponseError('the response is not valid JSON');
  }
}

type Cause = {
  readonly name?: string;
  readonly data?: unknown;
  readonly code?: string;
  readonly syscall?: string;
  readonly errors?: Cause[];
};

/** The errors of the connection. If a host name has several addresses, there is one for each. */
function causesOf(error: unknown): (Cause | undefined)[] {
  const { cause } = error as { cause?: Cause };
  return cause?.errors ?? [cause];
}

/** True if `fetch` failed in the TLS handshake, such as for an invalid certificate. */
export const isTlsFailure = (error: unknown): boolean =>
  causesOf(error).some((cause) => /CERT|SSL|TLS|SIGNATURE/.test(cause?.code ?? ''));

/** The error when all orderers have failed. Its message has the reasons, without repetitions. */
export function totalFailure(message: string, errors: readonly unknown[]): AggregateError {
  const reasons = new Set(errors.map(reasonOf));
  return aggregate(errors, `${message}: ${[...reasons].join('; ')}`);
}

/** `fetch` only says that it failed; the reason is in the cause. */
export function reasonOf(error: unknown): string {
  const [cause] = causesOf(error);
  return (cause as Error | undefined)?.message || (error as Error).message;
}

/**
 * True if the same request may succeed later at the same orderer: the orderer restarts or has no
 * capacity, or the network is down.
 */
export function isTemporary(error: unknown): boolean {
  if (error instanceof ProblemError) return isTemporaryProblem(error.problem.status, error.code);
  if (error instanceof ResponseError) return error.isTemporary;
  if ((error as Error).name === 'TimeoutError') return true;
  if (!(error instanceof TypeError)) return false;
  // An invalid URL or certificate is no error of the system or of a socket. Browsers give no cause.
  return causesOf(error).some((cause) => cause === undefined || isConnectionFailure(cause));
}

/** An application may pass Node's `fetch`, which reports a connection that ends within a body as an error of its parser without `data`. */
const isConnectionFailure = ({ syscall, code = '', name, data }: Cause): boolean =>
  !!syscall || /^(ECONNRESET|UND_ERR_)/.test(code) || (name === 'HTTPParserError' && data === '');

/** An orderer that has stalled sends 408 although the request came in time, and one that is full sends 429. */
const isOverloadStatus = (status: number): boolean => status === 408 || status === 429;

/** An orderer that is not a consenter does not become one soon. */
export const isTemporaryProblem = (status: number, code: string | undefined): boolean =>
  isOverloadStatus(status) || (status === 503 && code !== 'not-a-consenter');

/** True if the orderer would reject the same request again. */
export const isRejection = (error: unknown): error is ProblemError =>
  error instanceof ProblemError && isRejectionStatus(error.problem.status);

/** True if the orderer does not let this client in, or not with the role that the request needs. */
export const isAccessDenied = (error: unknown): error is ProblemError =>
  error instanceof ProblemError && [401, 403].includes(error.problem.status);

export const isRejectionStatus = (status: number): boolean =>
  status < 500 && !isOverloadStatus(status);

/**
 * True if the orderer has certainly not accepted the request, so that sending it elsewhere is safe.
 */
export function isSafeToRetry(error: unknown): boolean {
  // `catching-up` may mean that the transaction is in the chain, in a block this orderer cannot
  // read yet.
  if (error instanceof ProblemError) {
    return [429, 503].includes(error.problem.status) && error.code !== 'catching-up';
  }
  // Other statuses of a proxy may follow a request that it has passed on.
  if (error instanceof ResponseError) return error.status === 429 || error.status === 503;
  return causesOf(error).every(
    (cause) =>
      ['getaddrinfo', 'connect'].includes(cause?.syscall ?? '') ||
      cause?.code === 'UND_ERR_CONNECT_TIMEOUT',
  );
}

/** True if a submission that has failed with this error may be ordered nevertheless. */
export function mayBeAccepted(error: unknown): boolean {
  const status = error instanceof ResponseError ? (error.status ?? 0) : 0;
  const isRejectedByProxy = status >= 400 && status < 500 && status !== 408;
  return !(isRejection(error) || isRejectedByProxy || isSafeToRetry(error));
}

/** Marks the error of a submission that may be ordered, or may have been. */
export const withUnknownOutcome = <Failure extends object>(error: Failure): Failure =>
  Object.assign(error, { outcome: 'unknown' });

export const hasUnknownOutcome = (error: unknown): boolean => Object(error).outcome === 'unknown';
