/**
 * Serves the submissions of one connection without Node's HTTP server, which takes twice the CPU for
 * each. Only requests in their simplest form (`simple-head.ts`) that arrive quickly are served here;
 * with the first other one, the connection goes to Node's server for good. The cost is a second
 * parser on an open port, which tests compare with Node's.
 */
import type { Socket } from 'node:net';
import type { Deadline, Deadlines } from '../../base/deadlines.ts';
import { ClientSignal } from './client-signal.ts';
import type { Limits } from './limits.ts';
import type { ResponseBufferLimit } from './response-buffers.ts';
import { compactText } from './responses.ts';

/** What all requests with the same head have in common. */
export type Submission = {
  /** With the empty line at its end. */
  readonly head: Uint8Array;
  readonly contentLength: number;
  /** Resolves to the complete response, and never rejects. */
  readonly respond: (socket: Socket, body: Uint8Array, signal: ClientSignal) => Promise<string>;
};

export type ConnectionOptions = {
  readonly limits: Pick<Limits, 'headersTimeoutMs' | 'keepAliveTimeoutMs'>;
  readonly responseBuffers: ResponseBufferLimit;
  /** Shared by all connections. A socket's own timer would be reset by each read and each write. */
  readonly deadlines: Deadlines;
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
  filled: number;
};

export class SubmissionConnection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  /** Bytes that belong to no served request yet. */
  #received: Buffer = noBytes;
  /** Set while a request is served, or waits for its turn. */
  #signal: ClientSignal | undefined;
  #partial: PartialRequest | undefined;
  /** Of the last request. A client mostly repeats its head. */
  #lastSubmission: Submission | undefined;
  /** Set while the client has to send something. */
  #deadline: Deadline | undefined;
  #isEnding = false;
  readonly #listeners: readonly (readonly [event: string, listener: (chunk: Buffer) => void])[];

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#listeners = [
      ['data', (chunk) => this.#onData(chunk)],
      ['end', () => this.#onEnd()],
      ['timeout', this.#onIdle],
      ['close', () => this.#onClose()],
      ['error', () => {}], // `close` follows.
    ];
    for (const [event, listener] of this.#listeners) socket.on(event, listener);
    this.#setDeadline(options.limits.headersTimeoutMs, this.#handOver);
  }

  /** Closes the connection after the response that is due, if there is one. */
  end(): void {
    this.#isEnding = true;
    if (this.#signal === undefined) this.#socket.end();
    // Further requests are dropped. A socket that does not read would not notice that the client has closed.
    this.#socket.resume();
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
    this.#cancelDeadline();
    this.#dropPartial();
    this.#signal?.abort();
  }

  #onData(chunk: Buffer): void {
    if (this.#isEnding) return;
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
    const submission = this.#findSubmission(received);
    if (submission === undefined) {
      this.#handOver();
      return;
    }
    const start = submission.head.length;
    const end = start + submission.contentLength;
    if (end <= received.length) {
      this.#received = end === received.length ? noBytes : received.subarray(end);
      this.#serve(submission, received.subarray(start, end));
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
    this.#partial = { submission, bytes, filled };
    this.#received = noBytes;
    // A client that sends a byte now and then must not keep the memory.
    this.#setDeadline(partialTimeoutMs, this.#handOver);
  }

  #findSubmission(received: Buffer): Submission | undefined {
    const last = this.#lastSubmission;
    if (last !== undefined && startsWith(received, last.head)) return last;
    const headEnd = received.indexOf('\r\n\r\n');
    if (headEnd <= 0 || headEnd > headBytesMax) return undefined;
    this.#lastSubmission = this.#options.findSubmission(received.toString('latin1', 0, headEnd));
    return this.#lastSubmission;
  }

  #continuePartial(partial: PartialRequest, chunk: Buffer): void {
    const { submission, bytes } = partial;
    const copied = chunk.copy(bytes, partial.filled);
    partial.filled += copied;
    if (partial.filled < bytes.length) return;
    this.#dropPartial();
    this.#received = copied === chunk.length ? noBytes : chunk.subarray(copied);
    this.#serve(submission, bytes.subarray(-submission.contentLength));
  }

  /** Returns the memory of a partial request to the budget, and its bytes to `#received`. */
  #dropPartial(): void {
    const partial = this.#partial;
    if (partial === undefined) return;
    this.#partial = undefined;
    this.#options.bodyBudget.bytes += partial.bytes.length;
    this.#received = partial.bytes.subarray(0, partial.filled);
  }

  #serve({ respond }: Submission, body: Uint8Array): void {
    this.#cancelDeadline();
    this.#signal = new ClientSignal();
    void respond(this.#socket, body, this.#signal).then(this.#send);
  }

  readonly #send = (response: string): void => {
    const socket = this.#socket;
    if (socket.destroyed) return;
    this.#signal = undefined;
    if (socket.write(compactText(response)) && !this.#isEnding) {
      this.#continue();
      return;
    }
    // The socket's own timer is reset by partial writes, so a slow reader is not closed.
    socket.setTimeout(this.#options.limits.keepAliveTimeoutMs);
    if (this.#isEnding) socket.end();
    else this.#waitUntilRead();
  };

  /** A client that reads nothing gets no further response. */
  #waitUntilRead(): void {
    const socket = this.#socket;
    const { responseBuffers } = this.#options;
    socket.pause();
    responseBuffers.add(socket);
    socket.once('drain', () => {
      responseBuffers.remove(socket);
      socket.setTimeout(0);
      this.#continue();
    });
  }

  #continue(): void {
    this.#setDeadline(this.#options.limits.keepAliveTimeoutMs, this.#onIdle);
    this.#readIfNeeded();
    if (this.#received.length === 0) return;
    // A pipelined request waits for the next turn, so that one connection cannot hold the event loop.
    this.#signal = new ClientSignal();
    setImmediate(this.#servePipelined);
  }

  readonly #servePipelined = (): void => {
    if (this.#socket.destroyed) return;
    this.#signal = undefined;
    if (this.#isEnding) this.#socket.end();
    this.#serveNext();
    this.#readIfNeeded();
  };

  /** Reads on unless the next head is here already. Further requests stay in the socket. */
  #readIfNeeded(): void {
    if (this.#socket.isPaused() && this.#received.length <= headBytesMax) this.#socket.resume();
  }

  #setDeadline(ms: number, onExpiry: () => void): void {
    this.#cancelDeadline();
    this.#deadline = this.#options.deadlines.add(ms, onExpiry);
  }

  #cancelDeadline(): void {
    if (this.#deadline !== undefined) this.#options.deadlines.cancel(this.#deadline);
    this.#deadline = undefined;
  }

  /** The client has neither sent nor read anything for `keepAliveTimeoutMs`. */
  readonly #onIdle = (): void => void this.#socket.destroy();

  readonly #handOver = (): void => {
    const socket = this.#socket;
    for (const [event, listener] of this.#listeners) socket.off(event, listener);
    this.#cancelDeadline();
    socket.pause();
    this.#dropPartial();
    // Copied: the memory of a partial request is larger than what has arrived.
    if (this.#received.length > 0) socket.unshift(Buffer.from(this.#received));
    this.#received = noBytes;
    this.#options.handOver(socket);
    socket.resume();
  };
}

function startsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  for (let at = 0; at < start.length; at++) if (bytes[at] !== start[at]) return false;
  return true;
}
