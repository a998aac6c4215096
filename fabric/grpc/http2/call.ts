/** One gRPC call: a stream of an HTTP/2 connection. Requests and responses are encoded messages. */
import type { Socket } from 'node:net';
import { writeInt32 } from '../../../base/big-endian.ts';
import { errorCodes } from './frames.ts';
import { encodeTrailers, type GrpcStatus, okStatus } from './grpc-status.ts';
import { copyOf, MessageReader, messagePrefixBytes } from './message-reader.ts';
import type { CallRequest } from './request-rules.ts';

/** What a service does with a call. */
export interface CallHandler {
  /** The message is a view: copy what outlives the call. */
  onMessage(message: Buffer): void;
  /** The client has sent its last message. */
  onHalfClose(): void;
  /** The client has made room for more responses. */
  onWritable?(): void;
  /** The call has ended, for any reason. Nothing is received or sent after that. */
  onClose?(): void;
}

export interface Method {
  /** Time in which a client without credentials must send its first message. */
  readonly firstMessageMs?: number;
  serve(call: Call): CallHandler;
  /** For metrics. Returns the function to call at the end, with the name of the status. */
  onStart(): (code: string) => void;
  onReceived(): void;
  onSent(): void;
}

export type CallLimits = {
  readonly receiveBytesMax: number;
  readonly sendBytesMax: number;
};

/** The connection, as its calls see it. */
export interface CallPort {
  readonly socket: Socket;
  /** True until the client has shown credentials. */
  readonly isAnonymous: boolean;
  /** The client has a trusted TLS certificate, or has signed a request that a channel accepts. */
  onAuthenticated(): void;
  /** The call has something to send. */
  schedule(call: Call): void;
  /** The client may send this number of further bytes on this stream. */
  grant(call: Call, bytes: number): void;
  /** The call holds this number of received bytes. */
  hold(call: Call, bytes: number): void;
  /** Ends the call at once, and drops what it has not sent. `code`: one of `errorCodes`. */
  reset(call: Call, code?: number): void;
}

/** Bytes that a client may send before they are processed. */
export const receiveWindowBytes = 262_144;
/** What a waiting message needs besides its bytes. */
const messageBytesExtra = 256;
/** Responses beyond this wait until the client has read some. */
const writableBytesMax = 65_536;
/** The longest time of a timer, almost 25 days. A later deadline is ignored. */
const timerMsMax = 2 ** 31 - 1;

export class Call {
  readonly id: number;
  readonly port: CallPort;
  /** Bytes that the client may send now. */
  receiveWindow = receiveWindowBytes;
  /** Bytes that the client accepts now. */
  sendWindow: number;
  /** True after the last message of the client. */
  isHalfClosed = false;
  /** True once the headers of the response are sent. */
  hasHeaders = false;
  /** What `content-length` has announced, and the client has not sent yet. */
  missingContentBytes: number | undefined;
  readonly #deadline: NodeJS.Timeout | undefined;
  #firstMessageTimer: NodeJS.Timeout | undefined;
  readonly #method: Method;
  readonly #limits: CallLimits;
  readonly #handler: CallHandler;
  readonly #reader: MessageReader;
  readonly #onEnd: (code: string) => void;
  /** Received while the call was paused. */
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #heldBytes = 0;
  #isPaused = false;
  #keptBytes = 0;
  #hasReportedHalfClose = false;
  /** Bytes that the client may send again. */
  #processedBytes = 0;
  /** To be sent. The first one without its first `#sentBytes`. */
  readonly #queue: { readonly bytes: Buffer; readonly onSent: (() => void) | undefined }[] = [];
  #queuedBytes = 0;
  #sentBytes = 0;
  #status: GrpcStatus | undefined;
  #isClosed = false;

  constructor(
    id: number,
    port: CallPort,
    method: Method,
    request: CallRequest,
    limits: CallLimits,
    sendWindow: number,
  ) {
    this.id = id;
    this.port = port;
    this.sendWindow = sendWindow;
    this.#method = method;
    this.#limits = limits;
    this.#reader = new MessageReader(limits.receiveBytesMax, request.hasEncoding);
    this.missingContentBytes = request.contentBytes;
    const [{ timeoutMs }, { firstMessageMs }] = [request, method];
    if (timeoutMs !== undefined && timeoutMs < timerMsMax)
      this.#deadline = this.#expireIn(timeoutMs, 'context deadline exceeded');
    if (firstMessageMs !== undefined && port.isAnonymous) {
      const details = `no message within ${firstMessageMs / 1000} s`;
      this.#firstMessageTimer = this.#expireIn(firstMessageMs, details);
    }
    this.#onEnd = method.onStart();
    this.#handler = method.serve(this);
  }

  /** True if responses wait for the client. */
  get isFull(): boolean {
    return this.#queuedBytes >= writableBytesMax;
  }

  /**
   * Stops `onMessage`, and soon the client. `keptBytes`: size of a message that the handler keeps
   * until it resumes the call.
   */
  pause(keptBytes = 0): void {
    this.#isPaused = true;
    this.#keptBytes += keptBytes;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#keptBytes = 0;
    this.#deliver();
  }

  /** `onSent` is called when the client has made room for the message. */
  write(message: Buffer, onSent?: () => void): void {
    if (this.#status !== undefined || this.#isClosed) return;
    const { sendBytesMax } = this.#limits;
    if (message.length > sendBytesMax) {
      const details = `trying to send message larger than max (${message.length} vs. ${sendBytesMax})`;
      this.end({ code: 'ResourceExhausted', details });
      return;
    }
    const prefix = Buffer.allocUnsafe(messagePrefixBytes);
    prefix[0] = 0;
    writeInt32(prefix, 1, message.length);
    this.#queue.push({ bytes: prefix, onSent: undefined }, { bytes: message, onSent });
    this.#queuedBytes += prefix.length + message.length;
    this.#method.onSent();
    this.port.schedule(this);
  }

  /** Ends the call after the messages that were written. */
  end(status = okStatus): void {
    if (this.#status !== undefined || this.#isClosed) return;
    this.#status = status;
    this.port.schedule(this);
  }

  /** Called by the connection with the data of a frame. `frameBytes` includes padding. */
  receive(data: Buffer, frameBytes: number, isLast: boolean): void {
    const refusal = this.#status ?? this.#reader.read(data, (message) => this.#onMessage(message));
    const isIncomplete = isLast && this.#reader.heldBytes > 0;
    this.isHalfClosed = isLast;
    this.#processedBytes += frameBytes;
    if (refusal !== undefined) this.end(refusal);
    else if (isIncomplete)
      this.end({ code: 'Internal', details: 'the last message is incomplete' });
    else this.#deliver();
    // An ended call stays open, with all that it has received, until the client reads its responses.
    if (this.#status !== undefined && !this.#isClosed) this.#holdReceived();
  }

  /** Moves up to `bytesMax` bytes of the messages to `frames`. Returns their number. */
  take(bytesMax: number, frames: Buffer[]): number {
    let taken = 0;
    for (
      let first = this.#queue[0];
      first !== undefined && taken < bytesMax;
      first = this.#queue[0]
    ) {
      const part = first.bytes.subarray(this.#sentBytes, this.#sentBytes + bytesMax - taken);
      frames.push(part);
      taken += part.length;
      this.#sentBytes += part.length;
      if (this.#sentBytes < first.bytes.length) break;
      this.#queue.shift();
      this.#sentBytes = 0;
      if (first.onSent !== undefined) process.nextTick(first.onSent);
    }
    const wasFull = this.isFull;
    this.#queuedBytes -= taken;
    if (wasFull && !this.isFull) this.#handler.onWritable?.();
    return taken;
  }

  get hasData(): boolean {
    return this.#queuedBytes > 0;
  }

  /** The headers that end the stream, if all messages are sent. */
  get trailers(): Buffer | undefined {
    return this.#status !== undefined && !this.hasData ? encodeTrailers(this.#status) : undefined;
  }

  /** Called by the connection, once. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#deadline);
    this.stopWaitingForMessage();
    this.#hold(0);
    // `Canceled`: the client or the connection has ended the call.
    this.#onEnd(this.hasData ? 'Canceled' : (this.#status?.code ?? 'Canceled'));
    this.#handler.onClose?.();
  }

  stopWaitingForMessage(): void {
    clearTimeout(this.#firstMessageTimer);
    this.#firstMessageTimer = undefined;
  }

  #expireIn(ms: number, details: string): NodeJS.Timeout {
    return setTimeout(() => {
      // Trailers would have to wait behind messages that the client does not read.
      if (this.hasData) this.port.reset(this, errorCodes.cancel);
      else this.end({ code: 'DeadlineExceeded', details });
    }, Math.ceil(ms)).unref();
  }

  #onMessage(message: Buffer): void {
    if (this.#status !== undefined || this.#isClosed) return;
    this.stopWaitingForMessage();
    this.#method.onReceived();
    if (!this.#isPaused) {
      this.#handler.onMessage(message);
      return;
    }
    // A copy: the view keeps the memory of all that was received with it.
    this.#waiting.push(copyOf(message));
    this.#waitingBytes += message.length + messageBytesExtra;
  }

  #deliver(): void {
    while (!this.#isPaused && this.#status === undefined && !this.#isClosed) {
      const message = this.#waiting.shift();
      if (message === undefined) break;
      this.#waitingBytes -= message.length + messageBytesExtra;
      this.#handler.onMessage(message);
    }
    if (this.#isClosed) return;
    this.#holdReceived();
    // Holding bytes can end the call.
    if (this.#isPaused || this.#isClosed || this.#waiting.length > 0) return;
    if (this.isHalfClosed) {
      if (!this.#hasReportedHalfClose) this.#handler.onHalfClose();
      this.#hasReportedHalfClose = true;
    } else if (this.#processedBytes >= receiveWindowBytes / 2) {
      this.port.grant(this, this.#processedBytes);
      this.#processedBytes = 0;
    }
  }

  #holdReceived(): void {
    this.#hold(this.#waitingBytes + this.#reader.heldBytes + this.#keptBytes);
  }

  #hold(bytes: number): void {
    if (bytes === this.#heldBytes) return;
    this.#heldBytes = bytes;
    this.port.hold(this, bytes);
  }
}
