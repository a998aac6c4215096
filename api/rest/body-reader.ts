/**
 * Reads request bodies, each into one buffer; a body that arrives in one chunk is not copied. The
 * total size of unfinished bodies is bounded, so that many slow clients cannot exhaust the memory.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ByteBudget } from '../../base/limits/byte-budget.ts';
import { type Problem, problem } from '../http/errors.ts';

/**
 * The first buffer of a body has room for this multiple of its first chunk, so that most bodies never
 * need to grow it. It has no fixed size: a client must send a part of the memory that it takes.
 */
const firstChunkFactor = 16;
const emptyBody: Buffer = Buffer.alloc(0);

export class BodyReader {
  readonly #bodyBytesMax: number;
  /** For each unfinished body, the function that ends it. The oldest are rejected: they may never end. */
  readonly #unfinished: ByteBudget<(problem: Problem) => void>;

  constructor(limits: { readonly bodyBytesMax: number; readonly unfinishedBodyBytesMax: number }) {
    this.#bodyBytesMax = limits.bodyBytesMax;
    this.#unfinished = new ByteBudget(limits.unfinishedBodyBytesMax, (end) => end(noRoomProblem));
  }

  /**
   * Returns the whole body, or undefined if the client disconnected before its end. A rejected body
   * is discarded, but read to its end: otherwise a client that is still sending would not see the
   * response.
   */
  read(request: IncomingMessage, response: ServerResponse): Promise<Buffer | Problem | undefined> {
    const contentLength = Number(request.headers['content-length'] ?? 0);
    if (contentLength > this.#bodyBytesMax) return Promise.resolve(this.#tooLarge(contentLength));
    const { headers, httpVersion } = request;
    // HTTP/1.0 has no `100 Continue`: such a client would take it for the final response.
    if (headers.expect !== undefined && httpVersion !== '1.0') response.writeContinue();
    return new Promise((resolve) => {
      let body = emptyBody;
      let length = 0;
      let isSettled = false;
      const onData = (chunk: Buffer): void => {
        if (isSettled || request.aborted) return;
        if (length === 0 && chunk.length === contentLength) {
          // Most bodies arrive whole.
          isSettled = true;
          resolve(chunk);
          return;
        }
        const needed = length + chunk.length;
        if (needed > this.#bodyBytesMax) {
          settle(this.#tooLarge(needed));
          return;
        }
        if (needed > body.length) body = growBuffer(body, length, needed, contentLength);
        body.set(chunk, length);
        length = needed;
        this.#unfinished.set(settle, length);
      };
      const settle = (result: Buffer | Problem | undefined): void => {
        if (isSettled) return;
        isSettled = true;
        this.#unfinished.delete(settle);
        // The listeners stay until the request closes, which its client can put off.
        body = emptyBody;
        resolve(result);
      };
      // What follows a rejected part is read and discarded.
      request.on('data', onData);
      // With HTTP/2, a request that was cancelled ends, too.
      request.on('end', () => settle(request.aborted ? undefined : body.subarray(0, length)));
      request.on('close', () => settle(undefined));
    });
  }

  #tooLarge(size: number): Problem {
    const limit = this.#bodyBytesMax;
    return problem('too-large', `The body has at least ${size} bytes; the limit is ${limit}.`, {
      limit,
      size,
    });
  }
}

const noRoomProblem = problem(
  'pool-full',
  'The bodies of unfinished requests have reached the memory limit.',
);

/** Returns a larger buffer that starts with the first `length` bytes of `body`. */
function growBuffer(body: Buffer, length: number, needed: number, contentLength: number): Buffer {
  const size = length === 0 ? firstChunkFactor * needed : Math.max(needed, 2 * body.length);
  const larger = Buffer.allocUnsafeSlow(
    contentLength >= needed ? Math.min(size, contentLength) : size,
  );
  body.copy(larger, 0, 0, length);
  return larger;
}
