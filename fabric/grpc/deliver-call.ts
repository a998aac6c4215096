/** One call of Deliver: reads requests one after the other, and sends no faster than the client reads. */
import type { Call, CallHandler } from './http2/call.ts';
import type { GrpcStatus } from './http2/grpc-status.ts';
import type { UnreadBlocks } from './unread-blocks.ts';

/** A request is kept as long as it is served. Those of peers have about 2,000 bytes. */
export const requestBytesMax = 65_536;

export class DeliverCall implements CallHandler {
  /** True once the call has ended, also if the connection was lost. */
  isClosed = false;
  readonly #call: Call;
  readonly #unread: UnreadBlocks;
  readonly #requests: Buffer[] = [];
  /** False after the client's last request. */
  #hasMoreRequests = true;
  /** Continues what waits for a request, a block or the client. */
  readonly #wake = (): void => this.#resolve?.();
  #resolve: (() => void) | undefined;

  constructor(call: Call, unread: UnreadBlocks) {
    this.#call = call;
    this.#unread = unread;
  }

  /** The client's IP address. */
  get client(): string | undefined {
    return this.#call.port.socket.remoteAddress;
  }

  /** The client has signed a request that the channel accepts. */
  onAuthenticated(): void {
    this.#call.port.onAuthenticated();
  }

  onMessage(request: Buffer): void {
    // A copy: requests are evaluated again when the config changes. One that is too long is only
    // measured.
    this.#requests.push(Buffer.from(request.subarray(0, requestBytesMax + 1)));
    this.#call.pause();
    this.#wake();
  }

  onHalfClose(): void {
    this.#hasMoreRequests = false;
    this.#wake();
  }

  onWritable(): void {}

  onClose(): void {
    this.isClosed = true;
    this.#unread.remove(this.#call);
    this.#wake();
  }

  /** Undefined after the last one. */
  async nextRequest(): Promise<Buffer | undefined> {
    while (this.#requests.length === 0 && this.#hasMoreRequests && !this.isClosed) {
      this.#call.resume();
      if (this.#requests.length === 0 && this.#hasMoreRequests) await this.#pause();
    }
    return this.#requests.shift();
  }

  /** Resolves when the callback that it adds to `waiting` is called, or at another event. */
  async waitFor(waiting: Set<() => void>): Promise<void> {
    waiting.add(this.#wake);
    await this.#pause();
    waiting.delete(this.#wake);
  }

  /** Sends a block. Resolves when the client has read enough for the next one. */
  async send(block: Buffer): Promise<void> {
    if (this.isClosed) return;
    this.#unread.add(this.#call, block);
    this.#call.write(block, () => {
      this.#unread.onRead(this.#call);
      this.#wake();
    });
    while (!this.isClosed && this.#unread.isFull(this.#call)) await this.#pause();
  }

  sendStatus(status: Buffer): void {
    this.#call.write(status);
  }

  end(status?: GrpcStatus): void {
    this.#call.end(status);
  }

  /** Resolves at the next event. Callers check what has happened. */
  #pause(): Promise<void> {
    if (this.isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#resolve = () => {
        this.#resolve = undefined;
        resolve();
      };
    });
  }
}
