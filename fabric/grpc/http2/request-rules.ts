/** The rules for the headers of a request: those of RFC 9113, section 8.3, then those of gRPC. */
import { encodeTrailers, type GrpcStatus } from './grpc-status.ts';
import { encodeHeaders, type Headers } from './headers.ts';

export type CallRequest = {
  readonly kind: 'call';
  /** Undefined if the headers are too large. */
  readonly path: string | undefined;
  /** From `grpc-timeout`. */
  readonly timeoutMs?: number | undefined;
  /** From `content-length`. */
  readonly contentBytes?: number | undefined;
  /** True if the client has named a compression for its messages. */
  readonly hasEncoding?: boolean;
};

type CheckedRequest =
  | CallRequest
  /** It breaks the rules of HTTP/2. Its stream is reset. */
  | { readonly kind: 'malformed' }
  /** It is no gRPC call. `response`: the encoded headers. */
  | { readonly kind: 'refused'; readonly response: Buffer };

const malformed = { kind: 'malformed' } as const;
const pseudoHeaders = [':method', ':scheme', ':path', ':authority'];

const refusal = (headers: Record<string, string>, status: GrpcStatus): CheckedRequest => ({
  kind: 'refused',
  response: Buffer.concat([encodeHeaders(headers), encodeTrailers(status)]),
});

const refusals = {
  contentType: refusal(
    { ':status': '415' },
    { code: 'InvalidArgument', details: 'the content type must be application/grpc' },
  ),
  method: refusal(
    { ':status': '405', allow: 'POST' },
    { code: 'Internal', details: 'the method must be POST' },
  ),
  timeout: refusal(
    { ':status': '400' },
    { code: 'Internal', details: 'grpc-timeout must be up to 8 digits and a unit' },
  ),
};

const unitsMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

export function checkRequest(headers: Headers): CheckedRequest {
  if (headers === 'malformed') return malformed;
  if (headers === 'tooLarge') return { kind: 'call', path: undefined };
  for (const name of headers.keys())
    if (name.startsWith(':') && !pseudoHeaders.includes(name)) return malformed;
  const [method, path] = [headers.get(':method'), headers.get(':path')];
  if (method === 'CONNECT') return refusals.method;
  if (!method || !path || !headers.get(':scheme')) return malformed;
  const length = headers.get('content-length');
  if (length !== undefined && !/^\d{1,15}$/.test(length)) return malformed;
  if (!/^application\/grpc(?:$|[+;])/.test(headers.get('content-type') ?? ''))
    return refusals.contentType;
  if (method !== 'POST') return refusals.method;
  const timeout = headers.get('grpc-timeout');
  if (timeout !== undefined && !/^\d{1,8}[HMSmun]$/.test(timeout)) return refusals.timeout;
  return {
    kind: 'call',
    path,
    timeoutMs: timeout === undefined ? undefined : readTimeoutMs(timeout),
    contentBytes: length === undefined ? undefined : Number(length),
    hasEncoding: (headers.get('grpc-encoding') ?? 'identity') !== 'identity',
  };
}

function readTimeoutMs(text: string): number {
  return Number.parseInt(text, 10) * (unitsMs[text.slice(-1)] as number);
}

/** True for the headers of a request; false for trailers, which have no pseudo-headers. */
export function isRequest(headers: Headers): boolean {
  const [first] = typeof headers === 'string' ? [] : headers.keys();
  return first?.startsWith(':') === true;
}
