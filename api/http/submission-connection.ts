/**
 * Serves the submissions of one connection without Node's HTTP server, which takes twice the CPU time for
 * each. The cost is a second parser on an open port, which tests compare with Node's.
 *
 * Requests are served one at a time, and only if they have the simplest form (`simple-head.ts`) and arrive
 * quickly. At the first other request, the connection is *handed over*: Node's server gets it for good,
 * together with all bytes that were not served here.
 */
import type { Socket } from 'node:net';
import { ClientSignal } from './client-signal.ts';
import type { Limits } from './limits.ts';
import type { ResponseBufferLimit } from './response-buffers.ts';
import { compactText } from './responses.ts';

/** Serves all requests that have the same head. */
export type Responder = {
  readonly bodyBytes: number;
  /** Resolves to the complete response, and never rejects. */
  readonly respond: (socket: Socket, body: Uint8Array, signal: ClientSignal) => Promise<string>;
};

type ConnectionOptions = {
  readonly limits: Pick<Limits, 'headersTimeoutMs' | 'keepAliveTimeoutMs'>;
  readonly responseBuffers: ResponseBufferLimit;
  /** The memory that incomplete requests may still take. All connections share it. */
  readonly bodyBudget: { bytes: number };
  /** Undefined if Node's server has to serve a request with this head. */
  readonly findResponder: (head: string) => Responder | undefined;
  /** Gives the connection to Node's server. */
  readonly handOver: (socket: Socket) => void;
  /** Responds to a request that its client has not sent to the end. */
  readonly rejectIncomplete: (socket: Socket) => void;
};

type State =
  /** The connection waits for the head of a request. */
  | { readonly kind: 'idle' }
  | Receiving
  /** The request is complete, and its response is not ready. */
  | { readonly kind: 'serving'; readonly signal: ClientSignal }
  /** The response is written, and the client has not read enough of it. */
  | { readonly kind: 'sending' }
  /** The next request has arrived early, and waits for a turn of the event loop. */
  | { readonly kind: 'queued' };

/** The head has arrived, but not all of the body. `request` has room for both. */
type Receiving = {
  readonly kind: 'receiving';
  readonly responder: Responder;
  readonly request: Buffer;
  filledBytes: number;
};

const headEnd = '\r\n\r\n';
const headBytesMax = 2_048;
/** The whole body must arrive within this time, so that a slow client cannot keep the shared memory. */
const bodyTimeoutMs = 1_000;
const noBytes = Buffer.alloc(0);

export class SubmissionConnection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #listeners: readonly (readonly [event: string, listener: (chunk: Buffer) => void])[];
  #state: State = { kind: 'idle' };
  /** Bytes that were read from the socket, and belong to no request yet. */
  #unserved: Buffer = noBytes;
  /** Runs while the connection waits for bytes from the client. */
  #timer: NodeJS.Timeout | undefined;
  /** True if no further request is served. */
  #isEnding = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#listeners = [
      ['data', (chunk) => this.#onData(chunk)],
      ['end', () => this.#onEnd()],
      ['timeout', () => socket.destroy()],
      ['close', () => this.#onClose()],
      ['error', () => {}], // `close` follows.
    ];
    for (const [event, listener] of this.#listeners) socket.on(event, listener);
    this.#setTimer(options.limits.headersTimeoutMs, () => this.#handOver());
  }

  /** Closes the connection after the response that is due, if there is one. */
  end(): void {
    this.#isEnding = true;
    if (!this.#hasRequest()) this.#socket.end();
    // Further requests are read and dropped, because a paused socket would not notice that the client closes.
    this.#socket.resume();
  }

  #onData(chunk: Buffer): void {
    if (this.#isEnding) return;
    if (this.#state.kind === 'receiving') {
      this.#continueBody(this.#state, chunk);
      return;
    }
    this.#unserved = this.#unserved.length === 0 ? chunk : Buffer.concat([this.#unserved, chunk]);
    if (this.#state.kind === 'idle') this.#readRequest();
    else this.#socket.pause(); // Further requests wait in the socket.
  }

  /** Serves the request at the beginning of `#unserved`, waits for its body, or hands the connection over. */
  #readRequest(): void {
    const bytes = this.#unserved;
    const headBytes = bytes.indexOf(headEnd);
    const hasHead = headBytes > 0 && headBytes <= headBytesMax;
    const responder = hasHead
      ? this.#options.findResponder(bytes.toString('latin1', 0, headBytes))
      : undefined;
    if (responder === undefined) {
      this.#handOver();
      return;
    }
    const bodyStart = headBytes + headEnd.length;
    const requestBytes = bodyStart + responder.bodyBytes;
    if (requestBytes <= bytes.length) {
      this.#unserved = bytesAfter(bytes, requestBytes);
      void this.#serve(responder, bytes.subarray(bodyStart, requestBytes));
    } else if (requestBytes <= this.#options.bodyBudget.bytes) {
      this.#beginBody(responder, requestBytes);
    } else this.#handOver();
  }

  #beginBody(responder: Responder, requestBytes: number): void {
    this.#options.bodyBudget.bytes -= requestBytes;
    const request = Buffer.allocUnsafe(requestBytes);
    const filledBytes = this.#unserved.copy(request);
    this.#unserved = noBytes;
    this.#state = { kind: 'receiving', responder, request, filledBytes };
    this.#setTimer(bodyTimeoutMs, () => this.#handOver());
  }

  #continueBody(state: Receiving, chunk: Buffer): void {
    const { responder, request } = state;
    const copiedBytes = chunk.copy(request, state.filledBytes);
    state.filledBytes += copiedBytes;
    if (state.filledBytes < request.length) return;
    this.#options.bodyBudget.bytes += request.length;
    this.#unserved = bytesAfter(chunk, copiedBytes);
    void this.#serve(responder, request.subarray(-responder.bodyBytes));
  }

  /** If a body is incomplete, returns its memory to the budget, and its request to `#unserved`. */
  #abandonBody(): void {
    if (this.#state.kind !== 'receiving') return;
    const { request, filledBytes } = this.#state;
    this.#options.bodyBudget.bytes += request.length;
    this.#unserved = request.subarray(0, filledBytes);
    this.#state = { kind: 'idle' };
  }

  async #serve(responder: Responder, body: Uint8Array): Promise<void> {
    clearTimeout(this.#timer);
    const signal = new ClientSignal();
    this.#state = { kind: 'serving', signal };
    const response = await responder.respond(this.#socket, body, signal);
    if (!this.#socket.destroyed) this.#send(response);
  }

  #send(response: string): void {
    const socket = this.#socket;
    const { limits, responseBuffers } = this.#options;
    this.#state = { kind: 'sending' };
    const hasRoom = socket.write(compactText(response));
    if (hasRoom && !this.#isEnding) {
      this.#awaitNextRequest();
      return;
    }
    // Each partial write resets the socket's own timer, so it closes only a client that reads nothing.
    socket.setTimeout(limits.keepAliveTimeoutMs);
    if (this.#isEnding) {
      socket.end();
      return;
    }
    // The client gets no further response until it has read this one.
    socket.pause();
    responseBuffers.add(socket);
    socket.once('drain', () => {
      responseBuffers.remove(socket);
      socket.setTimeout(0);
      this.#awaitNextRequest();
    });
  }

  #awaitNextRequest(): void {
    this.#setTimer(this.#options.limits.keepAliveTimeoutMs, () => this.#socket.destroy());
    this.#resumeReading();
    if (this.#unserved.length === 0) {
      this.#state = { kind: 'idle' };
      return;
    }
    // Each pipelined request gets a turn of its own, so that one connection cannot hold the event loop.
    this.#state = { kind: 'queued' };
    setImmediate(() => this.#readQueuedRequest());
  }

  #readQueuedRequest(): void {
    if (this.#socket.destroyed) return;
    this.#state = { kind: 'idle' };
    if (this.#isEnding) this.#socket.end();
    else this.#readRequest();
    this.#resumeReading();
  }

  /** Lets a paused socket read again, unless `#unserved` is long enough to have the next head. */
  #resumeReading(): void {
    if (this.#socket.isPaused() && this.#unserved.length <= headBytesMax) this.#socket.resume();
  }

  /** The client sends nothing more. It gets its response at once, with the stage that was reached. */
  #onEnd(): void {
    this.#abandonBody();
    if (this.#state.kind === 'serving') this.#state.signal.abort();
    if (!this.#hasRequest() && this.#unserved.length > 0)
      this.#options.rejectIncomplete(this.#socket);
    this.end();
  }

  #onClose(): void {
    clearTimeout(this.#timer);
    this.#abandonBody();
    if (this.#state.kind === 'serving') this.#state.signal.abort();
  }

  #handOver(): void {
    const socket = this.#socket;
    for (const [event, listener] of this.#listeners) socket.off(event, listener);
    clearTimeout(this.#timer);
    socket.pause();
    this.#abandonBody();
    // A copy, because the memory of an incomplete request is larger than the part that has arrived.
    if (this.#unserved.length > 0) socket.unshift(Buffer.from(this.#unserved));
    this.#unserved = noBytes;
    this.#options.handOver(socket);
    socket.resume();
  }

  /** True while a request is served, or waits for its turn. */
  #hasRequest(): boolean {
    return this.#state.kind === 'serving' || this.#state.kind === 'queued';
  }

  #setTimer(ms: number, onExpiry: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(onExpiry, ms);
  }
}

/** An empty view would keep all of `bytes` in memory while the connection is idle. */
function bytesAfter(bytes: Buffer, offset: number): Buffer {
  return offset === bytes.length ? noBytes : bytes.subarray(offset);
}
