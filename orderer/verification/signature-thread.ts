/**
 * The worker thread that verifies client signatures for all channels of the calling thread
 * (`signature-verifier-worker.ts`). It is started on demand and stopped when idle, since it uses 30 MiB.
 * It answers in order, and each channel sends only a little in advance, so the channels take turns.
 */
import { Worker } from 'node:worker_threads';
import type { VerifierSetup } from './signature-check.ts';

/** Either a client's list, or the lengths and envelopes of a batch. `bytes` is moved to the worker. */
export type VerificationRequest = {
  readonly lengths: Uint8Array | undefined;
  readonly bytes: Uint8Array;
};

/** `slot` stands for a channel. Its `setup` holds for the later requests; undefined frees the slot. */
export type WorkerMessage =
  | { readonly slot: number; readonly setup: VerifierSetup | undefined }
  | { readonly slot: number; readonly request: VerificationRequest };

export type ThreadUser = {
  readonly slot: number;
  /** Gets the results in the order of the requests. */
  onResult(validity: Uint8Array): void;
  onFatal(error: Error): void;
};

const idleTimeoutMs = 30_000;

let worker: Worker | undefined;
let idleTimer: NodeJS.Timeout | undefined;
/** What the worker has, by slot. */
const setups = new Map<number, VerifierSetup>();
/** For each request without a result, oldest first. */
const waiting: ThreadUser[] = [];

export function sendToThread(
  user: ThreadUser,
  setup: VerifierSetup,
  request: VerificationRequest,
): void {
  const { slot } = user;
  clearTimeout(idleTimer);
  worker ??= startWorker();
  if (setups.get(slot) !== setup) worker.postMessage({ slot, setup } satisfies WorkerMessage);
  setups.set(slot, setup);
  waiting.push(user);
  worker.postMessage({ slot, request } satisfies WorkerMessage, [
    request.bytes.buffer as ArrayBuffer,
  ]);
}

export function freeSlot(slot: number): void {
  if (setups.delete(slot)) worker?.postMessage({ slot, setup: undefined } satisfies WorkerMessage);
}

function startWorker(): Worker {
  const started = new Worker(new URL('./signature-verifier-worker.js', import.meta.url));
  started.on('message', (validity: Uint8Array) => {
    waiting.shift()?.onResult(validity);
    if (waiting.length === 0) idleTimer = setTimeout(stopWorker, idleTimeoutMs).unref();
  });
  started.on('error', (error) => {
    stopWorker();
    for (const user of new Set(waiting.splice(0))) user.onFatal(error);
  });
  started.unref();
  return started;
}

function stopWorker(): void {
  void worker?.removeAllListeners('message').terminate();
  worker = undefined;
  setups.clear();
}
