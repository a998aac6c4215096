/** Reads the HTTP/1 responses of one connection, one after another. Only status and length are parsed. */

export type HttpResponse = {
  readonly status: number;
  /** Status line and headers, in lower case. */
  readonly head: string;
  readonly body: string;
  /** False if it states no length, so that `body` is empty, or if more bytes follow it. */
  readonly isExact: boolean;
};

const headBytesMax = 1 << 16;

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
    const headEnd = received.indexOf('\r\n\r\n');
    if (headEnd < 0) return received.length > headBytesMax ? 'malformed' : undefined;
    const head = received.slice(0, headEnd + 2).toLowerCase();
    const [, status] = /^HTTP\/1\.[01] ([2-5]\d\d)/.exec(received) ?? [];
    const [length] = /^\d+$/.exec(headerIn(head, 'content-length') ?? '') ?? [];
    const end = headEnd + 4 + Number(length ?? 0);
    if (status === undefined || Math.max(end, received.length) > this.#bytesMax) return 'malformed';
    if (received.length < end) return undefined;
    this.#received = '';
    const body = Buffer.from(received.slice(headEnd + 4, end), 'latin1').toString();
    const isExact = length !== undefined && received.length === end;
    return { status: Number(status), head, body, isExact };
  }
}

/** Returns the value of a header. `name` is in lower case. */
export function headerIn(head: string, name: string): string | undefined {
  const prefix = `\r\n${name}:`;
  const start = head.indexOf(prefix);
  if (start < 0) return undefined;
  return head.slice(start + prefix.length, head.indexOf('\r\n', start + prefix.length)).trim();
}
