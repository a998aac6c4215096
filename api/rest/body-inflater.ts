/**
 * Inflates request bodies in gzip. A few kilobytes can stand for gigabytes, so inflating stops at the limit of a plain
 * body, and the result counts towards a limit of memory until its request is answered.
 */
import { promisify } from 'node:util';
import { type Gunzip, gunzip } from 'node:zlib';
import pLimit from 'p-limit';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { Limits } from '../http/limits.ts';

/** With the option `info`, which the types of Node do not reflect. */
type Inflated = { readonly buffer: Buffer; readonly engine: Gunzip };

const noRoomProblem = problem('pool-full', 'The compressed bodies have reached their limit.');

export class BodyInflater {
  readonly #limits: Limits;
  /** One body at a time, because zlib uses the threads that also read and write the disk. */
  readonly #inTurn = pLimit(1);
  /** Of all bodies that wait, and of all that are inflated and not answered yet. */
  #heldBytes = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Calls `handle` with the inflated body, unless the body is rejected. */
  async withInflated<Result>(
    compressed: Uint8Array,
    handle: (body: Uint8Array) => Promise<Result>,
  ): Promise<Result | Problem> {
    const { inflationsMax, inflatedBytesMax } = this.#limits;
    const isFull = (ownBytes: number): boolean => this.#heldBytes - ownBytes >= inflatedBytesMax;
    if (this.#inTurn.pendingCount >= inflationsMax || isFull(0)) return noRoomProblem;
    let heldBytes = 0;
    const hold = (bytes: number): void => {
      this.#heldBytes += bytes - heldBytes;
      heldBytes = bytes;
    };
    hold(compressed.length);
    try {
      const body = await this.#inTurn(async () => {
        const inflated = isFull(heldBytes) ? noRoomProblem : await this.#inflate(compressed);
        if (!isProblem(inflated)) hold(heldBytes + inflated.length);
        return inflated;
      });
      return isProblem(body) ? body : await handle(body);
    } finally {
      hold(0);
    }
  }

  async #inflate(compressed: Uint8Array): Promise<Uint8Array | Problem> {
    const limit = this.#limits.bodyBytesMax;
    const options = { info: true, maxOutputLength: limit, chunkSize: 64 << 10 };
    try {
      const { buffer, engine } = (await promisify(gunzip)(
        compressed,
        options,
      )) as never as Inflated;
      // zlib would silently drop such bytes.
      if (engine.bytesWritten < compressed.length) return notGzip('other bytes follow its end');
      return buffer;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'ERR_BUFFER_TOO_LARGE') return notGzip(message);
      return problem('too-large', `The inflated body has more than ${limit} bytes.`, { limit });
    }
  }
}

const notGzip = (cause: string): Problem =>
  problem(
    'malformed-body',
    `The body is not valid gzip: ${cause}. curl sends a file unchanged only with \`--data-binary\`.`,
  );
