/**
 * Verifies the client signatures of a channel on worker threads, as far as these run (`verifiers.ts`).
 * Requests are queued by source and served by start-time fair queueing (Goyal et al., SIGCOMM 1996),
 * weighted by bytes, so that a source with many requests delays only its own. The results of a source have
 * the order of its requests, so the lists of a client keep their order.
 *
 * A request is verified during the call where a worker cannot help:
 *
 * - It is small, and the load is light. The way to a worker and back takes longer than a signature.
 * - The process uses less than one core. Either it needs no more, or other processes have the cores, such as the other
 *   orderers of a local network. A worker then only adds copies and turns, and lists in the default network
 *   get a rate that is about 8 % lower.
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
  readonly resolve: (validity: Uint8Array) => void;
  validity?: Uint8Array;
};

type PoolSetup = VerifierSetup & {
  /** Default: 1. */
  readonly threadsMax?: number;
};

/** Bytes sent to each worker in advance, so that it does not wait for the thread of the channel. */
const dispatchedBytesMax = 2 ** 18;
/**
 * Limits of a light load: the size of a request, and the time that is spent during calls in each second. That time
 * suffices for a lone client that submits more than a thousand transactions a second.
 */
const light = { bytesMax: 32_768, msPerSecondMax: 250 };
/** A process that uses less than this share of a core gains nothing from a worker. */
const coreShareMax = 0.75;
/**
 * Limits of all verification during the call. A *burst* is the requests that arrive together, as the batches of one turn
 * do. Without its limit, a Byzantine origin could hold the thread until the view timeout has passed.
 */
const local = { bytesMax: 2 ** 19, rowsMax: 1024, msPerBurstMax: 5 };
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
  /**
   * The current second: the clock and the process's CPU time at its start, whether the process used less than one core
   * before that, and the time that was spent during calls since.
   */
  #second = { startMs: 0, cpuMs: 0, fitsOneCore: false, localMs: 0 };
  /** Time that was spent during calls since microtasks last ran. */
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

  /** The result, if a worker cannot help and the time suffices. Otherwise `request` gets the verdicts so far. */
  #verifyHere(request: SignatureRequest): Uint8Array | undefined {
    const startMs = this.#clock();
    if (startMs >= this.#second.startMs + 1000) this.#beginSecond(startMs);
    const { fitsOneCore, localMs } = this.#second;
    const { length } = request.bytes;
    const isLight =
      this.#dispatched.length === 0 && length <= light.bytesMax && localMs < light.msPerSecondMax;
    const leftMs = local.msPerBurstMax - this.#localBurstMs;
    if (!(isLight || fitsOneCore) || length > local.bytesMax || leftMs <= 0) return undefined;
    this.#localCheck ??= new SignatureCheck({ ...this.#setup, rowsMax: local.rowsMax });
    const steps = this.#localCheck.verifyInSteps(request);
    let step = steps.next();
    while (!step.done && this.#clock() - startMs < leftMs) step = steps.next();
    const spentMs = this.#clock() - startMs;
    this.#second.localMs += spentMs;
    // `queueMicrotask` would create an async resource each time.
    if (this.#localBurstMs === 0) void Promise.resolve().then(this.#endBurst);
    this.#localBurstMs += spentMs;
    return step.done ? step.value : undefined;
  }

  #beginSecond(startMs: number): void {
    const { user, system } = process.cpuUsage();
    const cpuMs = (user + system) / 1000;
    const coreShare = (cpuMs - this.#second.cpuMs) / (startMs - this.#second.startMs);
    this.#second = { startMs, cpuMs, fitsOneCore: coreShare < coreShareMax, localMs: 0 };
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
    const queue = this.#queues.get(source) ?? { waiting: [], bytes: 0, servedBytes: 0 };
    const request = { bytes, lengths };
    if (queue.bytes === 0) {
      const validity = this.#verifyHere(request);
      // An empty result may only mean that the request has more rows than the local limit.
      if (validity?.length) return validity;
      // An idle source gains no priority.
      queue.servedBytes = Math.max(queue.servedBytes, this.#virtualTime);
    } else if (queue.bytes + bytes.length > this.#queueBytesMax) return undefined;
    this.#queues.set(source, queue);
    queue.bytes += bytes.length;
    request.bytes = Uint8Array.from(bytes);
    request.lengths &&= Uint8Array.from(request.lengths);
    return new Promise((resolve) => {
      queue.waiting.push({ request, setup: this.#setup, queue, resolve });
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
      const { length } = pending.request.bytes;
      queue.servedBytes += length;
      this.#dispatchedBytes += length;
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
      const { length } = first.request.bytes;
      first.queue.bytes -= length;
      this.#dispatchedBytes -= length;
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
