/**
 * A worker thread that answers each request with one result, in order. It uses about 30 MiB, so it
 * stops when it is idle, and its user starts another one on demand.
 */
import { Worker } from 'node:worker_threads';
import { withAllCores } from '../runtime/cores.ts';

/** Gets the result of a request, or the error of the thread. */
type Waiter<Result> = { resolve(result: Result): void; reject(error: Error): void };

export class VerifierThread<Message, Result> {
  /** True once it was idle, has failed or was stopped. It then takes no more messages. */
  isStopped = false;
  readonly #worker: Worker;
  /** For each request without a result, oldest first. */
  readonly #waiters: Waiter<Result>[] = [];
  #idleTimer: NodeJS.Timeout | undefined;

  constructor(module: URL, idleTimeoutMs: number) {
    this.#worker = withAllCores(() => new Worker(module));
    this.#worker.on('message', (result: Result) => {
      this.#waiters.shift()?.resolve(result);
      if (this.#waiters.length === 0)
        this.#idleTimer = setTimeout(() => void this.stop(), idleTimeoutMs).unref();
    });
    const fail = (error: Error): void => {
      void this.stop();
      for (const waiter of this.#waiters.splice(0)) waiter.reject(error);
    };
    this.#worker.on('error', fail).on('exit', (code) => {
      if (!this.isStopped) fail(new Error(`a verifier thread exited with code ${code}`));
    });
    this.#worker.unref();
  }

  /** Requests without a result. */
  get load(): number {
    return this.#waiters.length;
  }

  /** Sends a message that has no result. */
  post(message: Message): void {
    this.#worker.postMessage(message);
  }

  /** `buffers` are moved to the thread. */
  request(message: Message, buffers: readonly ArrayBuffer[], waiter: Waiter<Result>): void {
    clearTimeout(this.#idleTimer);
    this.#worker.postMessage(message, buffers);
    this.#waiters.push(waiter);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    clearTimeout(this.#idleTimer);
    await this.#worker.removeAllListeners('message').terminate();
  }
}
