/** Reads the HTTP/1 responses of one connection, one after another. Only status and length are parsed. */
import { attempt } from '../../base/attempt.ts';
import { ProblemError, ResponseError } from '../../client/transport/request.ts';

export type HttpResponse = {
  readonly status: number;
  /** Status line and headers, in lower case. */
  readonly head: string;
  readonly body: string;
  /** False if it states no length, so that `body` is empty, or if more bytes follow it. */
  readonly isExact: boolean;
};

const headBytesMax = 1 << 16;

type ResponseHead = {
  readonly status: number;
  /** Status line and headers, in lower case. */
  readonly text: string;
  /** The offset of the body in the piece that completed the head. */
  readonly end: number;
  /** Undefined if it states no length. */
  readonly bodyLength: number | undefined;
};

/** Collects the head of a response. Each piece is searched once, so small pieces cost no more work. */
export class HeadReader {
  #received = '';
  /** The end of `#received`, where the empty line may have begun. */
  #tail = '';

  /** `piece`: the next bytes, as Latin-1. Undefined while the head is incomplete. */
  read(piece: string): ResponseHead | 'malformed' | undefined {
    const searched = this.#tail + piece;
    const found = searched.indexOf('\r\n\r\n');
    if (found < 0) {
      this.#received += piece;
      this.#tail = searched.slice(-3);
      return this.#received.length > headBytesMax ? 'malformed' : undefined;
    }
    const end = found + 4 - this.#tail.length;
    const received = this.#received + piece.slice(0, end);
    this.#received = '';
    this.#tail = '';
    if (!/^HTTP\/1\.[01] [2-5]\d\d/.test(received)) return 'malformed';
    const text = received.slice(0, -2).toLowerCase();
    const length = headerIn(text, 'content-length') ?? '';
    const bodyLength = /^\d+$/.test(length) ? Number(length) : undefined;
    return { status: Number(text.slice(9, 12)), text, end, bodyLength };
  }
}

export class ResponseReader {
  readonly #bytesMax: number;
  readonly #headReader = new HeadReader();
  #head: ResponseHead | undefined;
  /** The bytes that have followed `#head`, as Latin-1. */
  #body = '';

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Takes the next bytes, and returns the response when it is complete. */
  read(chunk: Buffer): HttpResponse | 'malformed' | undefined {
    const piece = chunk.toString('latin1');
    const head = this.#head ?? this.#headReader.read(piece);
    if (head === undefined || head === 'malformed') return head;
    this.#body += this.#head === undefined ? piece.slice(head.end) : piece;
    this.#head = head;
    const received = this.#body;
    const { status, text, bodyLength = 0 } = head;
    const headLength = text.length + '\r\n'.length;
    if (headLength + Math.max(bodyLength, received.length) > this.#bytesMax) return 'malformed';
    if (received.length < bodyLength) return undefined;
    this.#head = undefined;
    this.#body = '';
    const body = decodeUtf8(received.slice(0, bodyLength));
    return { status, head: text, body, isExact: received.length === head.bodyLength };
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
