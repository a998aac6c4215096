/** One call of Deliver: reads requests one after the other, and sends no faster than the client reads. */
import type { Log } from '../../orderer/observability/log.ts';
import type { Call, CallHandler } from './http2/call.ts';
import type { Status } from './responses.ts';
import type { SignerDetails } from './signer-details.ts';
import type { UnreadBlocks } from './unread-blocks.ts';

/** A request is kept as long as it is served. Those of peers have about 2,000 bytes. */
export const requestBytesMax = 65_536;

export class DeliverCall implements CallHandler {
  /** True once the call has ended, also if the connection was lost. */
  isClosed = false;
  readonly stream: Call;
  readonly #log: Log;
  readonly #unread: UnreadBlocks;
  readonly #requests: Buffer[] = [];
  /** False after the client's last request. */
  #hasMoreRequests = true;
  /** Continues what waits for a request, a block or the client. */
  readonly #wake = (): void => this.#resolve?.();
  #resolve: (() => void) | undefined;

  constructor(stream: Call, unread: UnreadBlocks, log: Log) {
    this.stream = stream;
    this.#log = log;
    this.#unread = unread;
  }

  onMessage(request: Buffer): void {
    // A copy: requests are evaluated again when the config changes. One that is too long is only
    // measured.
    this.#requests.push(Buffer.from(request.subarray(0, requestBytesMax + 1)));
    this.stream.pause();
    this.#wake();
  }

  onHalfClose(): void {
    this.#hasMoreRequests = false;
    this.#wake();
  }

  onClose(): void {
    this.isClosed = true;
    this.#unread.remove(this.stream);
    this.#wake();
  }

  /** Undefined after the last one. */
  async nextRequest(): Promise<Buffer | undefined> {
    while (this.#requests.length === 0 && this.#hasMoreRequests && !this.isClosed) {
      this.stream.resume();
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
    this.#unread.add(this.stream, block);
    this.stream.write(block, () => {
      this.#unread.onRead(this.stream);
      this.#wake();
    });
    while (!this.isClosed && this.#unread.isFull(this.stream)) await this.#pause();
  }

  /** Logs why a request is refused, which its response does not tell. */
  refuse(status: Status, why: string, details: SignerDetails = {}): Status {
    const client = this.stream.port.socket.remoteAddress;
    const message = 'Deliver request refused';
    this.#log({ level: 'warn', message, client, status, why, ...details });
    return status;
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
