/**
 * Serves the submissions of one connection without Node's HTTP server, which takes twice the CPU for
 * each. Only requests in their simplest form (`simple-head.ts`) that arrive quickly are served here;
 * with the first other one, the connection goes to Node's server for good. The cost is a second
 * parser on an open port, which tests compare with Node's.
 */
import type { Socket } from 'node:net';
import { ClientSignal } from './client-signal.ts';
import type { Limits } from './limits.ts';
import type { ResponseBufferLimit } from './response-buffers.ts';

/** What all requests with the same head have in common. */
export type Submission = {
  readonly contentLength: number;
  /** Resolves to the complete response, and never rejects. */
  readonly respond: (socket: Socket, body: Uint8Array, signal: ClientSignal) => Promise<string>;
};

export type ConnectionOptions = {
  readonly limits: Pick<Limits, 'headersTimeoutMs' | 'keepAliveTimeoutMs'>;
  readonly responseBuffers: ResponseBufferLimit;
  /** Undefined if Node's server has to serve requests with this head. */
  readonly findSubmission: (head: string) => Submission | undefined;
  /** Shared by all connections: bytes that their incomplete bodies may still take. */
  readonly bodyBudget: { bytes: number };
  /** Gives the connection to Node's server. */
  readonly handOver: (socket: Socket) => void;
  /** Responds to a request that its client has not sent to the end. */
  readonly rejectIncomplete: (socket: Socket) => void;
};

const headBytesMax = 2_048;
/** Time that the whole body has to follow its head. */
const partialTimeoutMs = 1_000;
const noBytes = Buffer.alloc(0);

/** A request that has arrived in part. `bytes` has room for all of it. */
type PartialRequest = {
  readonly submission: Submission;
  readonly bytes: Buffer;
  readonly startedAtMs: number;
  filled: number;
};

export class SubmissionConnection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  /** Bytes that belong to no served request yet. */
  #received: Buffer = noBytes;
  /** Of the request being served. */
  #signal: ClientSignal | undefined;
  #partial: PartialRequest | undefined;
  #isEnding = false;
  readonly #listeners: readonly (readonly [event: string, listener: (chunk: Buffer) => void])[];

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#listeners = [
      ['data', (chunk) => this.#onData(chunk)],
      ['end', () => this.#onEnd()],
      ['timeout', () => this.#onTimeout()],
      ['close', () => this.#onClose()],
      ['error', () => {}], // `close` follows.
    ];
    for (const [event, listener] of this.#listeners) socket.on(event, listener);
    socket.setTimeout(options.limits.headersTimeoutMs);
  }

  /** Closes the connection after the response that is due, if there is one. */
  end(): void {
    this.#isEnding = true;
    if (this.#signal === undefined) this.#socket.end();
  }

  /** The client has disconnected, or sends nothing more: it waits for no later stage. */
  #onEnd(): void {
    this.#dropPartial();
    if (this.#signal === undefined && this.#received.length > 0)
      this.#options.rejectIncomplete(this.#socket);
    this.#signal?.abort();
    this.end();
  }

  #onClose(): void {
    this.#dropPartial();
    this.#signal?.abort();
  }

  #onData(chunk: Buffer): void {
    if (this.#partial !== undefined) {
      this.#continuePartial(this.#partial, chunk);
      return;
    }
    this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    // One request at a time: the next one stays in the socket.
    if (this.#signal !== undefined) this.#socket.pause();
    else this.#serveNext();
  }

  #serveNext(): void {
    const received = this.#received;
    if (received.length === 0 || this.#isEnding) return;
    const headEnd = received.indexOf('\r\n\r\n');
    const submission =
      headEnd > 0 && headEnd <= headBytesMax
        ? this.#options.findSubmission(received.toString('latin1', 0, headEnd))
        : undefined;
    if (submission === undefined) {
      this.#handOver();
      return;
    }
    const start = headEnd + 4;
    const end = start + submission.contentLength;
    if (end <= received.length) {
      this.#received = end === received.length ? noBytes : received.subarray(end);
      void this.#serve(submission, received.subarray(start, end));
      return;
    }
    const { bodyBudget } = this.#options;
    if (end > bodyBudget.bytes) {
      this.#handOver();
      return;
    }
    bodyBudget.bytes -= end;
    const bytes = Buffer.allocUnsafe(end);
    const filled = received.copy(bytes);
    this.#partial = { submission, bytes, filled, startedAtMs: performance.now() };
    this.#received = noBytes;
    this.#socket.setTimeout(partialTimeoutMs);
  }

  #continuePartial(partial: PartialRequest, chunk: Buffer): void {
    const { submission, bytes, startedAtMs } = partial;
    const copied = chunk.copy(bytes, partial.filled);
    partial.filled += copied;
    if (partial.filled < bytes.length) {
      // A client that sends a byte now and then must not keep the memory.
      if (performance.now() - startedAtMs >= partialTimeoutMs) this.#handOver();
      return;
    }
    this.#dropPartial();
    this.#received = copied === chunk.length ? noBytes : chunk.subarray(copied);
    if (!this.#isEnding) void this.#serve(submission, bytes.subarray(-submission.contentLength));
  }

  /** Returns the memory of a partial request to the budget, and its bytes to `#received`. */
  #dropPartial(): void {
    const partial = this.#partial;
    if (partial === undefined) return;
    this.#partial = undefined;
    this.#options.bodyBudget.bytes += partial.bytes.length;
    this.#received = partial.bytes.subarray(0, partial.filled);
  }

  async #serve({ respond }: Submission, body: Uint8Array): Promise<void> {
    const signal = new ClientSignal();
    this.#signal = signal;
    const socket = this.#socket;
    const response = await respond(socket, body, signal);
    if (socket.destroyed) return;
    this.#signal = undefined;
    const isSent = socket.write(response, isAscii(response) ? 'latin1' : 'utf8');
    if (this.#isEnding) socket.end();
    else if (isSent) this.#continue();
    else {
      // A client that reads nothing gets no further response.
      const { responseBuffers } = this.#options;
      socket.pause();
      responseBuffers.add(socket);
      socket.once('drain', () => {
        responseBuffers.remove(socket);
        this.#continue();
      });
    }
  }

  #continue(): void {
    const socket = this.#socket;
    const { keepAliveTimeoutMs } = this.#options.limits;
    if (socket.timeout !== keepAliveTimeoutMs) socket.setTimeout(keepAliveTimeoutMs);
    if (socket.isPaused()) socket.resume();
    this.#serveNext();
  }

  #onTimeout(): void {
    if (this.#signal !== undefined) return;
    const isIdle = this.#socket.timeout === this.#options.limits.keepAliveTimeoutMs;
    if (isIdle && this.#received.length === 0 && this.#partial === undefined)
      this.#socket.destroy();
    else this.#handOver();
  }

  #handOver(): void {
    const socket = this.#socket;
    for (const [event, listener] of this.#listeners) socket.off(event, listener);
    socket.setTimeout(0);
    socket.pause();
    this.#dropPartial();
    // Copied: the memory of a partial request is larger than what has arrived.
    if (this.#received.length > 0) socket.unshift(Buffer.from(this.#received));
    this.#received = noBytes;
    this.#options.handOver(socket);
    socket.resume();
  }
}

const isAscii = (text: string): boolean => Buffer.byteLength(text) === text.length;
