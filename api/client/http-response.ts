/** Reads HTTP/1.1 responses that state their length, as those of orderers to submissions do. */

export type HttpResponse = {
  readonly status: number;
  /** Status line and headers, in lower case. */
  readonly head: string;
  readonly body: string;
};

const headBytesMax = 1 << 16;
const bodyBytesMax = 1 << 26;
const headEnd = '\r\n\r\n';

/** Reads the responses of one connection, one after another. */
export class ResponseReader {
  /** Copies of the parts of an incomplete response. */
  #parts: Buffer[] = [];
  #partsBytes = 0;
  /** Length at which it is worth to look at the parts again. */
  #bytesNeeded = 0;

  /**
   * Takes the next bytes. Returns the response when it is complete, and `malformed` if these bytes
   * are anything but one response.
   */
  read(chunk: Buffer): HttpResponse | 'malformed' | undefined {
    const length = this.#partsBytes + chunk.length;
    if (length < this.#bytesNeeded) return this.#keep(chunk, this.#bytesNeeded);
    const bytes = this.#partsBytes === 0 ? chunk : Buffer.concat([...this.#parts, chunk], length);
    const headBytes = bytes.indexOf(headEnd);
    if (headBytes < 0) return length > headBytesMax ? 'malformed' : this.#keep(chunk, length + 1);
    const head = bytes.toString('latin1', 0, headBytes).toLowerCase();
    const status = /^http\/1\.1 (\d{3}) /.exec(head)?.[1];
    const bodyBytes = Number(headerIn(head, 'content-length') ?? Number.NaN);
    if (status === undefined || !(bodyBytes <= bodyBytesMax)) return 'malformed';
    const bodyStart = headBytes + headEnd.length;
    const end = bodyStart + bodyBytes;
    if (length < end) return this.#keep(chunk, end);
    if (length > end) return 'malformed';
    this.#parts = [];
    this.#partsBytes = 0;
    this.#bytesNeeded = 0;
    return { status: Number(status), head, body: bytes.toString('utf8', bodyStart) };
  }

  #keep(chunk: Buffer, bytesNeeded: number): undefined {
    this.#parts.push(Buffer.from(chunk));
    this.#partsBytes += chunk.length;
    this.#bytesNeeded = bytesNeeded;
  }
}

/** Returns the value of a header. Both `head` and `name` are in lower case. */
export function headerIn(head: string, name: string): string | undefined {
  const prefix = `\r\n${name}: `;
  const start = head.indexOf(prefix);
  if (start < 0) return undefined;
  const end = head.indexOf('\r\n', start + prefix.length);
  return head.slice(start + prefix.length, end < 0 ? head.length : end);
}
