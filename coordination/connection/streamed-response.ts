/**
 * Reads an HTTP/1 response with an unbounded body. It may come from a Byzantine orderer: only a
 * head of bounded size is kept, and the body is passed on as it arrives.
 */
import { HeadReader, headerIn } from './http-response.ts';

/** `complete` and `malformed` are final. A body without a length is complete with its connection. */
export type StreamState = 'open' | 'complete' | 'malformed';

/** Of the line before a chunk. */
const lineBytesMax = 256;

export class StreamedResponse {
  /** 0 until the head is complete. */
  status = 0;
  readonly #onBody: (bytes: Buffer) => void;
  readonly #headReader = new HeadReader();
  /** The part of the line before a chunk that has arrived. */
  #line = '';
  #isChunked = false;
  /** A line end is due before the next size. */
  #isAfterChunk = false;
  /** Bytes that are still due of the chunk, or of a body that has no chunks. */
  #remaining = 0;

  /** `onBody` gets views of the bytes that `read` gets. */
  constructor(onBody: (bytes: Buffer) => void) {
    this.#onBody = onBody;
  }

  read(bytes: Buffer): StreamState {
    return this.status === 0 ? this.#readHead(bytes) : this.#readBody(bytes, 0);
  }

  #readHead(bytes: Buffer): StreamState {
    const head = this.#headReader.read(bytes.toString('latin1'));
    if (head === undefined || head === 'malformed') return head ?? 'open';
    this.status = head.status;
    this.#isChunked = headerIn(head.text, 'transfer-encoding') === 'chunked';
    if (!this.#isChunked) this.#remaining = head.bodyLength ?? Number.POSITIVE_INFINITY;
    return this.#readBody(bytes, head.end);
  }

  #readBody(bytes: Buffer, start: number): StreamState {
    for (let at = start; at < bytes.length;) {
      if (this.#remaining > 0) {
        const end = Math.min(bytes.length, at + this.#remaining);
        this.#remaining -= end - at;
        this.#onBody(end - at === bytes.length ? bytes : bytes.subarray(at, end));
        at = end;
      } else if (this.#isChunked) {
        const state = this.#readLine(String.fromCharCode(bytes[at++]!));
        if (state !== 'open') return state;
      } else break;
    }
    return this.#isChunked || this.#remaining > 0 ? 'open' : 'complete';
  }

  #readLine(character: string): StreamState {
    const line = this.#line + character;
    this.#line = character === '\n' ? '' : line;
    if (character !== '\n') return line.length > lineBytesMax ? 'malformed' : 'open';
    if (this.#isAfterChunk) {
      this.#isAfterChunk = false;
      return line === '\r\n' ? 'open' : 'malformed';
    }
    const [, size] = /^([\da-f]{1,8})(?:;.*)?\r\n$/i.exec(line) ?? [];
    if (size === undefined) return 'malformed';
    this.#remaining = Number.parseInt(size, 16);
    this.#isAfterChunk = true;
    return this.#remaining === 0 ? 'complete' : 'open';
  }
}
