/**
 * Verifies the client signatures of a channel on worker threads, as far as these run (`verifiers.ts`).
 * Requests are queued by source and served by start-time fair queueing (Goyal et al., SIGCOMM 1996),
 * weighted by bytes, so that a source with many requests delays only its own. Results have the order in
 * which the requests were sent to the verifiers, so the lists of a client keep their order.
 *
 * Under light load, small requests are verified during the call: the way to a worker and back
 * takes longer than a signature.
 */
import type { EnvelopeRule } from '../../ledger/envelope-rule.ts';
import {
  createSignatureWork,
  SignatureCheck,
  type SignatureRequest,
  type VerifierSetup,
} from './signature-check.ts';
import { Verifiers } from './verifiers.ts';

/** Interface for the stages. Simulations have another implementation. */
export type SignatureVerifier = Pick<SignatureVerifierPool, 'verify'>;

/** The origin of a batch, this orderer's own clients, or the proposals that wait for a batch. */
type RequestSource = number | 'clients' | 'proposals';

type SourceQueue = {
  /** Requests that were not sent to the worker yet. */
  readonly waiting: PendingRequest[];
  /** Bytes of all requests without a result. */
  bytes: number;
  /** Bytes served so far: the start tag of the next request. Raised after idle periods. */
  servedBytes: number;
};

type PendingRequest = {
  readonly request: SignatureRequest;
  /** That at the time of the request. By the next config's rule, a valid batch would prove its origin faulty. */
  readonly setup: VerifierSetup;
  readonly queue: SourceQueue;
  readonly bytes: number;
  readonly resolve: (validity: Uint8Array) => void;
  validity: Uint8Array | undefined;
};

type PoolSetup = VerifierSetup & {
  /** Default: 1. */
  readonly threadsMax?: number;
};

/** Bytes sent to each worker in advance, so that it does not wait for the thread of the channel. */
const dispatchedBytesMax = 2 ** 18;
/**
 * Limits of verification on the calling thread: the size of a request, and the time in each second.
 * That time suffices for a lone client that submits more than a thousand transactions a second.
 */
const local = { bytesMax: 32_768, rowsMax: 32, msPerSecondMax: 250 } as const;
/**
 * The same for requests that arrive together, as the batches of one turn do. Otherwise a Byzantine
 * origin could have the time of a whole second spent at once, which is near the view timeout.
 */
const localMsPerBurstMax = 5;
/** The channel fails if this number of verifiers fail with one of its requests. */
const attemptsMax = 3;

/** They serve all channels of the calling thread. Each channel sends only a little in advance, so they take turns. */
const verifiers = new Verifiers({
  createWork: createSignatureWork,
  module: new URL('./signature-verifier-worker.js', import.meta.url),
  idleTimeoutMs: 30_000,
});
let slotCount = 0;

export class SignatureVerifierPool {
  #setup: VerifierSetup;
  readonly #slot = slotCount++;
  readonly #threadsMax: number;
  /** The setup that each verifier got last. */
  #sentSetups = new WeakMap<object, VerifierSetup>();
  readonly #onFatal: (error: Error) => void;
  readonly #clock: () => number;
  #localCheck: SignatureCheck | undefined;
  /** Time that the calling thread has spent in this second of the clock. */
  #localTime = { second: 0, ms: 0 };
  /** The same since microtasks last ran. */
  #localBurstMs = 0;
  readonly #queueBytesMax: number;
  readonly #queues = new Map<RequestSource, SourceQueue>();
  /** Sent to a worker, oldest first. Requests wait only while there are some. */
  readonly #dispatched: PendingRequest[] = [];
  #dispatchedBytes = 0;
  /** The start tag of the last dispatched request. */
  #virtualTime = 0;

  constructor(
    { threadsMax = 1, ...setup }: PoolSetup,
    queueBytesMax: number,
    onFatal: (error: Error) => void,
    clock = () => performance.now(),
  ) {
    this.#setup = setup;
    this.#queueBytesMax = queueBytesMax;
    this.#threadsMax = threadsMax;
    this.#onFatal = onFatal;
    this.#clock = clock;
  }

  /** Sets the envelope rule for all later requests. */
  setRule(rule: EnvelopeRule): void {
    this.#setup = { ...this.#setup, rule };
    this.#localCheck = undefined;
  }

  /** The result, if the load is light and the request small. */
  #verifyHere(bytes: Uint8Array, lengths: Uint8Array | undefined): Uint8Array | undefined {
    if (this.#dispatched.length > 0 || bytes.length > local.bytesMax) return undefined;
    if (this.#localBurstMs >= localMsPerBurstMax) return undefined;
    this.#localCheck ??= new SignatureCheck({ ...this.#setup, rowsMax: local.rowsMax });
    const startMs = this.#clock();
    const second = Math.floor(startMs / 1000);
    if (this.#localTime.second !== second) this.#localTime = { second, ms: 0 };
    if (this.#localTime.ms >= local.msPerSecondMax) return undefined;
    const validity = this.#localCheck.verify(bytes, lengths);
    const spentMs = this.#clock() - startMs;
    this.#localTime.ms += spentMs;
    // `queueMicrotask` would create an async resource each time.
    if (this.#localBurstMs === 0) void Promise.resolve().then(this.#endBurst);
    this.#localBurstMs += spentMs;
    return validity;
  }

  readonly #endBurst = (): void => {
    this.#localBurstMs = 0;
  };

  /**
   * Verifies envelopes, which are copied before this returns. The result has 1 for each envelope that
   * is valid and signed by its creator, else 0. It is a promise unless they are verified at once, and
   * undefined if the queue of this source is full.
   */
  verify(
    source: RequestSource,
    bytes: Uint8Array,
    lengths?: Uint8Array,
  ): Uint8Array | Promise<Uint8Array> | undefined {
    const validity = this.#verifyHere(bytes, lengths);
    if (validity !== undefined) return validity;
    const queue = this.#queues.get(source) ?? { waiting: [], bytes: 0, servedBytes: 0 };
    this.#queues.set(source, queue);
    if (queue.bytes > 0 && queue.bytes + bytes.length > this.#queueBytesMax) return undefined;
    // An idle source gains no priority.
    if (queue.bytes === 0) queue.servedBytes = Math.max(queue.servedBytes, this.#virtualTime);
    queue.bytes += bytes.length;
    const request = { bytes: Uint8Array.from(bytes), lengths: lengths && Uint8Array.from(lengths) };
    const pending = { request, setup: this.#setup, queue, bytes: bytes.length };
    return new Promise((resolve) => {
      queue.waiting.push({ ...pending, resolve, validity: undefined });
      this.#dispatch();
    });
  }

  #dispatch(): void {
    while (this.#dispatchedBytes < this.#threadsMax * dispatchedBytesMax) {
      const busy = [...this.#queues.values()].filter(({ waiting }) => waiting.length > 0);
      if (busy.length === 0) return;
      const queue = busy.reduce((a, b) => (b.servedBytes < a.servedBytes ? b : a));
      const pending = queue.waiting.shift()!;
      this.#virtualTime = queue.servedBytes;
      queue.servedBytes += pending.bytes;
      this.#dispatchedBytes += pending.bytes;
      this.#dispatched.push(pending);
      this.#send(pending, 1);
    }
  }

  #send(pending: PendingRequest, attempt: number): void {
    const [slot, { setup }] = [this.#slot, pending];
    // A copy is moved to the thread, because another attempt needs the bytes again.
    const request = { ...pending.request, bytes: new Uint8Array(pending.request.bytes) };
    const verifier = verifiers.select(this.#threadsMax);
    if (this.#sentSetups.get(verifier) !== setup) verifier.post({ slot, setup });
    this.#sentSetups.set(verifier, setup);
    verifier.request({ slot, request }, [request.bytes.buffer as ArrayBuffer], {
      weight: 1,
      resolve: (validity) => {
        pending.validity = validity;
        this.#resolveInOrder();
      },
      reject: (error) => {
        // After `close` no result is awaited.
        if (!this.#dispatched.includes(pending)) return;
        if (attempt < attemptsMax) this.#send(pending, attempt + 1);
        else this.#onFatal(error);
      },
    });
  }

  #resolveInOrder(): void {
    for (let first = this.#dispatched[0]; first?.validity; first = this.#dispatched[0]) {
      this.#dispatched.shift();
      first.queue.bytes -= first.bytes;
      this.#dispatchedBytes -= first.bytes;
      first.resolve(first.validity);
    }
    this.#dispatch();
  }

  /** Requests that are under way get no result. */
  close(): void {
    this.#queues.clear();
    this.#dispatched.length = 0;
    this.#sentSetups = new WeakMap();
    for (const verifier of verifiers.all) verifier.post({ slot: this.#slot, setup: undefined });
  }
}
