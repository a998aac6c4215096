/** Reads the HTTP/1 responses of one connection, one after another. Only status and length are parsed. */
import { attempt } from '../../ledger/attempt.ts';
import { ProblemError, ResponseError } from './request.ts';

export type HttpResponse = {
  readonly status: number;
  /** Status line and headers, in lower case. */
  readonly head: string;
  readonly body: string;
  /** False if it states no length, so that `body` is empty, or if more bytes follow it. */
  readonly isExact: boolean;
};

const headBytesMax = 1 << 16;

export type ResponseHead = {
  readonly status: number;
  /** Status line and headers, in lower case. */
  readonly text: string;
  /** The offset of the body. */
  readonly end: number;
  /** Undefined if it states no length. */
  readonly bodyLength: number | undefined;
};

/** `received`: the first bytes of a response, as Latin-1. Undefined if the head is incomplete. */
export function parseHead(received: string): ResponseHead | 'malformed' | undefined {
  const headEnd = received.indexOf('\r\n\r\n');
  if (headEnd < 0) return received.length > headBytesMax ? 'malformed' : undefined;
  if (!/^HTTP\/1\.[01] [2-5]\d\d/.test(received)) return 'malformed';
  const text = received.slice(0, headEnd + 2).toLowerCase();
  const length = headerIn(text, 'content-length') ?? '';
  const bodyLength = /^\d+$/.test(length) ? Number(length) : undefined;
  return { status: Number(text.slice(9, 12)), text, end: headEnd + 4, bodyLength };
}

export class ResponseReader {
  readonly #bytesMax: number;
  #received = '';

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Takes the next bytes, and returns the response when it is complete. */
  read(chunk: Buffer): HttpResponse | 'malformed' | undefined {
    this.#received += chunk.toString('latin1');
    const received = this.#received;
    const head = parseHead(received);
    if (head === undefined || head === 'malformed') return head;
    const end = head.end + (head.bodyLength ?? 0);
    if (Math.max(end, received.length) > this.#bytesMax) return 'malformed';
    if (received.length < end) return undefined;
    this.#received = '';
    const body = decodeUtf8(received.slice(head.end, end));
    const isExact = head.bodyLength !== undefined && received.length === end;
    return { status: head.status, head: head.text, body, isExact };
  }
}

const decodeUtf8 = (latin1: string): string =>
  /[\x80-\xff]/.test(latin1) ? Buffer.from(latin1, 'latin1').toString() : latin1;

/** Returns the value of a header. `name` is in lower case. */
export function headerIn(head: string, name: string): string | undefined {
  const prefix = `\r\n${name}:`;
  const start = head.indexOf(prefix);
  if (start < 0) return undefined;
  return head.slice(start + prefix.length, head.indexOf('\r\n', start + prefix.length)).trim();
}

/** The error for a response with an unexpected status. */
export function toFailure(status: number, body: string): Error {
  const problem = attempt(() => JSON.parse(body));
  if (typeof problem?.code === 'string' && typeof problem.detail === 'string')
    return new ProblemError(problem);
  return new ResponseError(`the response has status ${status}`);
}
