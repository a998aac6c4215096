/**
 * Verifies client signatures on worker threads (`signature-verifier-worker.ts`). Requests are
 * queued by source and served by start-time fair queueing (Goyal et al., SIGCOMM 1996), weighted by
 * bytes, so that a source with many requests delays only its own.
 *
 * Under light load, small requests are verified in the calling thread: the way to a worker and back
 * takes longer than a signature. A quiet channel starts no worker, which would use 30 MiB.
 */
import { Worker } from 'node:worker_threads';
import type { EnvelopeRule } from '../../ledger/envelope-rule.ts';
import { SignatureCheck, type VerifierSetup } from './signature-check.ts';

/** Either a client's list, or the lengths and envelopes of a batch. */
export type VerificationRequest = {
  readonly id: number;
  readonly lengths: Uint8Array | undefined;
  readonly bytes: Uint8Array;
};
/** `validity`: for each envelope 1 if it is valid and signed by its creator, else 0. */
export type VerificationResult = { readonly id: number; readonly validity: Uint8Array };

/** Interface for the stages. Simulations have another implementation. */
export type SignatureVerifier = Pick<SignatureVerifierPool, 'verify'>;

/** The origin of a batch, or this orderer's own clients. */
export type RequestSource = number | 'clients';

type SourceQueue = {
  /** Requests that were not sent to a worker yet. */
  readonly waiting: VerificationRequest[];
  /** Bytes of all requests without a result. */
  bytes: number;
  /** Bytes served so far: the start tag of the next request. Raised after idle periods. */
  servedBytes: number;
};

type PendingRequest = {
  readonly queue: SourceQueue;
  readonly bytes: number;
  readonly resolve: (validity: Uint8Array) => void;
};

/** Bytes sent to workers in advance, so that they do not wait for the main thread. */
const dispatchedBytesMax = 2 ** 18;
/** Requests that the calling thread verifies: at most so large, and for so long in each second. */
const local = { bytesMax: 32_768, rowsMax: 32, msPerSecondMax: 100 } as const;
/**
 * The same for requests that arrive together, as the batches of one turn do. Otherwise a Byzantine
 * origin could have the time of a whole second spent at once, which is near the view timeout.
 */
const localMsPerBurstMax = 5;
/** Idle workers are stopped after this time. */
const idleTimeoutMs = 30_000;

export class SignatureVerifierPool {
  readonly #count: number;
  #setup: VerifierSetup;
  readonly #onFatal: (error: Error) => void;
  readonly #clock: () => number;
  readonly #workers: Worker[] = [];
  #localCheck: SignatureCheck | undefined;
  /** Time that the calling thread has spent in this second of the clock. */
  #localTime = { second: 0, ms: 0 };
  /** The same since microtasks last ran. */
  #localBurstMs = 0;
  #idleTimer: NodeJS.Timeout | undefined;
  readonly #queueBytesMax: number;
  readonly #queues = new Map<RequestSource, SourceQueue>();
  readonly #pending = new Map<number, PendingRequest>();
  #nextId = 0;
  #dispatchedBytes = 0;
  /** The start tag of the last dispatched request. */
  #virtualTime = 0;

  constructor(
    count: number,
    setup: VerifierSetup,
    queueBytesMax: number,
    onFatal: (error: Error) => void,
    clock = () => performance.now(),
  ) {
    this.#count = count;
    this.#setup = setup;
    this.#queueBytesMax = queueBytesMax;
    this.#onFatal = onFatal;
    this.#clock = clock;
  }

  /** Sets the envelope rule for all later requests. */
  setRule(rule: EnvelopeRule): void {
    this.#setup = { ...this.#setup, rule };
    this.#localCheck = undefined;
    for (const worker of this.#workers) worker.postMessage(rule);
  }

  #startWorkers(): void {
    const file = new URL('./signature-verifier-worker.js', import.meta.url);
    while (this.#workers.length < this.#count) {
      const worker = new Worker(file, { workerData: this.#setup });
      worker.on('message', (result: VerificationResult) => this.#onResult(result));
      worker.on('error', this.#onFatal);
      worker.unref();
      this.#workers.push(worker);
    }
  }

  /** The result, if the load is light and the request small. */
  #verifyHere(bytes: Uint8Array, lengths: Uint8Array | undefined): Uint8Array | undefined {
    if (this.#pending.size > 0 || bytes.length > local.bytesMax) return undefined;
    if (this.#localBurstMs >= localMsPerBurstMax) return undefined;
    this.#localCheck ??= new SignatureCheck({ ...this.#setup, rowsMax: local.rowsMax });
    const startMs = this.#clock();
    const second = Math.floor(startMs / 1000);
    if (this.#localTime.second !== second) this.#localTime = { second, ms: 0 };
    if (this.#localTime.ms >= local.msPerSecondMax) return undefined;
    const validity = this.#localCheck.verify(bytes, lengths);
    const spentMs = this.#clock() - startMs;
    this.#localTime.ms += spentMs;
    this.#localBurstMs += spentMs;
    queueMicrotask(() => {
      this.#localBurstMs = 0;
    });
    return validity;
  }

  /**
   * Verifies envelopes, which are copied before this returns. Undefined if the queue of this source
   * is full.
   */
  verify(
    source: RequestSource,
    bytes: Uint8Array,
    lengths?: Uint8Array,
  ): Promise<Uint8Array> | undefined {
    const queue = this.#queues.get(source) ?? { waiting: [], bytes: 0, servedBytes: 0 };
    this.#queues.set(source, queue);
    if (queue.bytes > 0 && queue.bytes + bytes.length > this.#queueBytesMax) return undefined;
    const validity = this.#verifyHere(bytes, lengths);
    if (validity !== undefined) return Promise.resolve(validity);
    clearTimeout(this.#idleTimer);
    this.#startWorkers();
    // An idle source gains no priority.
    if (queue.bytes === 0) queue.servedBytes = Math.max(queue.servedBytes, this.#virtualTime);
    queue.bytes += bytes.length;
    const id = this.#nextId++;
    queue.waiting.push({
      id,
      bytes: Uint8Array.from(bytes),
      lengths: lengths && Uint8Array.from(lengths),
    });
    return new Promise((resolve) => {
      this.#pending.set(id, { queue, bytes: bytes.length, resolve });
      this.#dispatch();
    });
  }

  #dispatch(): void {
    while (this.#dispatchedBytes < dispatchedBytesMax) {
      const [firstQueue, ...others] = [...this.#queues.values()].filter(
        ({ waiting }) => waiting.length > 0,
      );
      if (firstQueue === undefined) return;
      const queue = others.reduce((a, b) => (b.servedBytes < a.servedBytes ? b : a), firstQueue);
      const request = queue.waiting.shift() as VerificationRequest;
      this.#virtualTime = queue.servedBytes;
      queue.servedBytes += request.bytes.length;
      this.#dispatchedBytes += request.bytes.length;
      const worker = this.#workers[request.id % this.#workers.length] as Worker;
      worker.postMessage(request, [request.bytes.buffer as ArrayBuffer]);
    }
  }

  #onResult({ id, validity }: VerificationResult): void {
    const { queue, bytes, resolve } = this.#pending.get(id) as PendingRequest;
    this.#pending.delete(id);
    queue.bytes -= bytes;
    this.#dispatchedBytes -= bytes;
    this.#dispatch();
    if (this.#pending.size === 0)
      this.#idleTimer = setTimeout(() => void this.close(), idleTimeoutMs).unref();
    resolve(validity);
  }

  async close(): Promise<void> {
    clearTimeout(this.#idleTimer);
    await Promise.all(this.#workers.splice(0).map((worker) => worker.terminate()));
  }
}
