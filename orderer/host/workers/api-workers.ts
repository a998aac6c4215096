/**
 * Spreads the connections of a REST orderer over *workers*: threads that each run the same server as the main
 * thread (`worker-main.ts`), and reach the channels through proxies. They do TLS, HTTP, access control and
 * decoding, which is most of the work for a single request. Two workers halve the CPU time that the busiest
 * thread takes for one, from 24 to 12 µs. They take more CPU time in all, so they need cores to spare.
 *
 * A worker only passes on what a channel has answered, so it holds no acknowledged transaction. If it
 * crashes or hangs, its connections are closed, and another one starts.
 *
 * No connection waits for the start of a worker, which takes about a second. A health probe would fail by
 * then, and an orderer that looks for its forgotten blocks would take this one for down (`history-check.ts`).
 */
import type { Socket } from 'node:net';
import { isExcessConnection } from '../../../base/limits/connection-limit.ts';
import { takeSpareDescriptors } from '../../../base/limits/descriptors.ts';
import { describeError } from '../../observability/log-output.ts';
import { ApiWorker, type ApiWorkerOptions } from './api-worker.ts';

/** The main thread serves this many connections itself: a few clients would only lose time by a hand-over. */
export const ownConnectionsMax = 2;
/** After a failure, no worker starts for this time. */
const restartPauseMs = 1_000;

export class ApiWorkers {
  /** Workers that have crashed, hung or not started. */
  failures = 0;
  readonly #countMax: number;
  readonly #options: ApiWorkerOptions;
  readonly #workers = new Set<ApiWorker>();
  #ownConnections = 0;
  #startsFromMs = 0;
  #isStopping = false;

  constructor(countMax: number, options: ApiWorkerOptions) {
    this.#countMax = countMax;
    this.#options = options;
  }

  /** Starts the missing workers. Resolves when each serves connections, or has failed. */
  async start(): Promise<void> {
    try {
      while (this.#workers.size < this.#countMax) this.#addWorker();
    } catch (error) {
      this.#onFailure(describeError(error));
    }
    await Promise.all([...this.#workers].map(({ started }) => started));
  }

  /** The connections of each running worker. */
  get connectionCounts(): number[] {
    return [...this.#workers].map(({ connectionCount }) => connectionCount);
  }

  /** Gives a connection that was not read yet to a worker, or to `serve`. */
  readonly distribute = (socket: Socket, serve: (socket: Socket) => void): void => {
    if (socket.destroyed) return;
    const serveHere = (): void => {
      this.#ownConnections++;
      serve(socket.once('close', () => this.#ownConnections--));
    };
    if (!this.#giveToWorker(socket, serveHere)) serveHere();
  };

  #giveToWorker(socket: Socket, serveHere: () => void): boolean {
    // Only this thread knows that a connection is above the limit, so it tells the client.
    const isOwn = this.#ownConnections < ownConnectionsMax || isExcessConnection(socket);
    if (isOwn || this.#isStopping || !takeSpareDescriptors(1)) return false;
    try {
      const worker = this.#selectWorker();
      worker?.add(socket, serveHere);
      return worker !== undefined;
    } catch (error) {
      this.#onFailure(describeError(error));
      return false;
    }
  }

  /**
   * Returns the available worker with the fewest connections. It also starts replacements for workers that
   * have failed, and does not wait for them.
   */
  #selectWorker(): ApiWorker | undefined {
    if (this.#workers.size < this.#countMax && performance.now() >= this.#startsFromMs)
      void this.start();
    return [...this.#workers]
      .filter(({ isAvailable }) => isAvailable)
      .sort((a, b) => a.connectionCount - b.connectionCount)[0];
  }

  #addWorker(): void {
    const worker = new ApiWorker(this.#options);
    this.#workers.add(worker);
    void worker.ended.then((failure) => {
      this.#workers.delete(worker);
      if (failure !== undefined) this.#onFailure(failure);
    });
  }

  #onFailure(why: string): void {
    this.failures++;
    this.#startsFromMs = performance.now() + restartPauseMs;
    this.#options.log({ level: 'error', message: 'worker of the REST interface failed', why });
  }

  /** Stops the workers while `closeServer` runs, which waits for their connections, too. */
  async close(closeServer: () => Promise<void>): Promise<void> {
    this.#isStopping = true;
    for (const worker of this.#workers) worker.stop();
    await closeServer();
    for (const worker of this.#workers) worker.end();
    await Promise.all([...this.#workers].map(({ ended }) => ended));
  }
}
