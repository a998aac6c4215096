/**
 * One worker as the main thread sees it. The worker gets a copy of each connection's descriptor. The main
 * thread keeps the accepted socket, which it never reads, so that one limit counts all connections and
 * can close any of them (`base/limits/connection-limit.ts`).
 */
import { closeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { keepConnection } from '../../../base/limits/connection-limit.ts';
import { descriptorOf, duplicateDescriptor } from '../../../rdma-binding/sockets.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import { withAllCores } from '../../runtime/cores.ts';
import { Answerer } from '../channels/thread-calls.ts';
import { serveBlockingCalls } from './blocking-calls.ts';
import { createBlockingHostCalls, createParticipationCalls, type HostParts } from './host-calls.ts';
import type { FromWorker, ToWorker, WorkerData, WorkerSetup } from './worker-messages.ts';

export type ApiWorkerOptions = HostParts & {
  readonly setup: WorkerSetup;
  readonly log: Log;
  /** Tests replace `worker-main.ts`. */
  readonly program?: URL;
};

/**
 * Checks, a second apart, after which a silent worker gets no new connections, and is ended.
 * They are counted, so that a suspension of the process does not count. They begin when the worker has
 * started: on an overloaded machine that can take any time, and a replacement would take no less.
 */
const checksUntil = { skipped: 3, hung: 15 };

type Connection = {
  readonly socket: Socket;
  readonly descriptor: number;
  readonly serveHere: () => void;
};

export class ApiWorker {
  /** Resolves when the thread has ended, to the cause if it has failed. */
  readonly ended: Promise<string | undefined>;
  /** Resolves when the worker serves connections, or has ended. */
  readonly started: Promise<void>;
  readonly #thread: Worker;
  readonly #answerer: Answerer;
  readonly #log: Log;
  /** Until the worker has closed its descriptor. */
  readonly #connections = new Map<number, Connection>();
  readonly #taken = new Float64Array(new SharedArrayBuffer(8));
  #nextNumber = 0;
  #silentChecks = 0;
  #hasStarted = false;
  #onStarted = (): void => {};
  #isEnding = false;
  #failure: string | undefined;

  constructor(options: ApiWorkerOptions) {
    const { program = new URL('./worker-main.js', import.meta.url), setup, port } = options;
    const blockingLine = serveBlockingCalls(createBlockingHostCalls(options));
    const workerData: WorkerData = { setup, blockingLine, taken: this.#taken };
    this.#log = options.log;
    this.#thread = withAllCores(
      () => new Worker(program, { workerData, transferList: [blockingLine.port] }),
    );
    this.#answerer = new Answerer(this.#thread, createParticipationCalls(port));
    this.#thread.on('message', (message) => this.#onMessage(message));
    this.#thread.on('error', (error) => this.end(describeError(error)));
    const timer = setInterval(() => this.#check(), 1_000);
    this.started = new Promise((resolve) => (this.#onStarted = resolve));
    this.ended = new Promise((resolve) =>
      this.#thread.on('exit', () => {
        clearInterval(timer);
        this.#onStarted();
        this.#releaseConnections();
        resolve(this.#isEnding ? this.#failure : 'its thread has ended');
      }),
    );
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  get isAvailable(): boolean {
    return this.#hasStarted && !this.#isEnding && this.#silentChecks < checksUntil.skipped;
  }

  /** `serveHere` is called if the worker ends before it takes the socket. Throws without a descriptor. */
  add(socket: Socket, serveHere: () => void): void {
    const descriptor = duplicateDescriptor(descriptorOf(socket));
    const number = this.#nextNumber++;
    this.#connections.set(number, { socket, descriptor, serveHere });
    this.#send({ kind: 'connection', number, descriptor });
    socket.once('close', () => {
      if (this.#connections.has(number)) this.#send({ kind: 'closed', number });
    });
  }

  /** Lets the worker answer its requests, and close its connections. */
  stop(): void {
    this.#send({ kind: 'stop' });
  }

  end(failure?: string): void {
    this.#isEnding = true;
    this.#failure ??= failure;
    void this.#thread.terminate();
  }

  #send(message: ToWorker): void {
    this.#thread.postMessage(message);
  }

  #onMessage(message: FromWorker): void {
    this.#silentChecks = 0;
    if (message.kind === 'call') void this.#answerer.onCall(message);
    else if (message.kind === 'log') this.#log(message.entry);
    else if (message.kind === 'kept') keepConnection(this.#connections.get(message.number)!.socket);
    else if (message.kind === 'closed') {
      this.#connections.get(message.number)!.socket.destroy();
      this.#connections.delete(message.number);
    } else if (message.kind === 'started') {
      this.#hasStarted = true;
      this.#onStarted();
    }
  }

  #check(): void {
    if (!this.#hasStarted) return;
    if (++this.#silentChecks > checksUntil.hung)
      this.end(`it has not answered ${checksUntil.hung} checks`);
    else this.#send({ kind: 'ping' });
  }

  /**
   * Node has closed the descriptors that the thread had taken, unless the thread ended while it took one. So these
   * connections are shut down, which a client notices even then. Nothing was read from the others.
   */
  #releaseConnections(): void {
    for (const [number, { socket, descriptor, serveHere }] of this.#connections) {
      if (number < this.#taken[0]!) socket.on('error', () => {}).destroySoon();
      else closeSync(descriptor);
      if (socket.writable) serveHere();
    }
    this.#connections.clear();
  }
}
