/** A worker thread that verifies. It uses about 30 MiB, so it stops when it is idle. */
import { strict as assert } from 'node:assert';
import { parentPort, Worker } from 'node:worker_threads';
import { withAllCores } from '../runtime/cores.ts';
import type { Verifier, Waiter, Work } from './verifier.ts';

export class VerifierThread<Message, Result> implements Verifier<Message, Result> {
  /** True once it has loaded its code, which takes half a second of CPU time. */
  hasStarted = false;
  /** True once it was idle, has failed or was stopped. It then takes no more messages. */
  isStopped = false;
  /** The weights of the requests without a result. */
  load = 0;
  /** Resolves when the thread has ended, to the cause if it has failed. */
  readonly ended: Promise<Error | undefined>;
  readonly #worker: Worker;
  readonly #idleTimeoutMs: number;
  /** For each request without a result, oldest first. */
  readonly #waiters: Waiter<Result>[] = [];
  #idleTimer: NodeJS.Timeout | undefined;
  #failure: Error | undefined;

  /** `module` calls `serveAsVerifier`. */
  constructor(module: URL, idleTimeoutMs: number) {
    this.#idleTimeoutMs = idleTimeoutMs;
    this.#worker = withAllCores(() => new Worker(module));
    this.#worker.on('message', (result: Result) => this.#onMessage(result));
    this.#worker.on('error', (error: Error) => this.#fail(error));
    this.ended = new Promise((resolve) =>
      this.#worker.on('exit', (code) => {
        if (!this.isStopped) this.#fail(new Error(`a verifier thread exited with code ${code}`));
        resolve(this.#failure);
      }),
    );
    this.#worker.unref();
  }

  post(message: Message): void {
    this.#worker.postMessage(message);
  }

  request(message: Message, buffers: readonly ArrayBuffer[], waiter: Waiter<Result>): void {
    clearTimeout(this.#idleTimer);
    this.#worker.postMessage(message, buffers);
    this.#waiters.push(waiter);
    this.load += waiter.weight;
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    clearTimeout(this.#idleTimer);
    await this.#worker.removeAllListeners('message').terminate();
  }

  /** The first message only tells of the start, and no request precedes it. */
  #onMessage(result: Result): void {
    this.hasStarted = true;
    const waiter = this.#waiters.shift();
    this.load -= waiter?.weight ?? 0;
    waiter?.resolve(result);
    if (this.#waiters.length === 0)
      this.#idleTimer = setTimeout(() => void this.stop(), this.#idleTimeoutMs).unref();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    void this.stop();
    for (const waiter of this.#waiters.splice(0)) waiter.reject(error);
  }
}

/** The side of the thread. `buffersOf`: the memory of a request that is moved back with its result, instead of being copied. */
export function serveAsVerifier<Message, Result>(
  work: Work<Message, Result>,
  buffersOf?: (request: Message) => ArrayBuffer[],
): void {
  assert(parentPort !== null, 'started as a worker thread');
  const port = parentPort;
  port.on('message', (message: Message) => {
    const steps = work(message);
    let step = steps.next();
    while (!step.done) step = steps.next();
    if (step.value !== undefined) port.postMessage(step.value, buffersOf?.(message) ?? []);
  });
  port.postMessage('started');
}
