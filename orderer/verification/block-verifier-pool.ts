/**
 * Verifies the certificates of fetched blocks on worker threads (`block-verifier-worker.ts`). Each
 * certificate has a quorum of signatures, which would block the main thread. Threads are started on
 * demand and stopped when idle.
 */
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';

/** Interface for the stages. Tests and simulations have other implementations. */
export interface BlockVerifier {
  /**
   * Verifies consecutive blocks, of which `from` is the first number and `config` the config in
   * force there. The buffers are transferred: the caller must not use them afterwards.
   */
  verify(
    config: ChannelConfig,
    from: BlockNumber,
    run: readonly Uint8Array[],
  ): Promise<VerifiedBlocks>;
}

/** A config without its key objects, which cannot be sent to a thread. The worker creates them. */
export type SerializableConfig = Omit<ChannelConfig, 'consenters'> & {
  readonly consenters: readonly Omit<Consenter, 'key'>[];
};

export type BlockVerificationRequest = {
  readonly id: number;
  readonly config: SerializableConfig;
  readonly from: BlockNumber;
  readonly run: readonly Uint8Array[];
};
export type BlockVerificationResult = { readonly id: number; readonly verified: VerifiedBlocks };

/** Leaves cores to other processes. */
const threadsMax = 4;
/**
 * A thread for the last core is started only if so many blocks wait for each other one, as small
 * blocks do. With large ones that core is busy receiving and writing, and a thread costs half a
 * second of CPU to start and to compile its code.
 */
const lastCoreBlocksMin = 256;
/** Idle threads are stopped after this time: each uses about 30 MiB. */
const idleTimeoutMs = 10_000;

type Thread = { readonly worker: Worker; pendingBlocks: number };

export class BlockVerifierPool implements BlockVerifier {
  readonly #onFatal: (error: Error) => void;
  readonly #cores: number;
  readonly #threads: Thread[] = [];
  readonly #pending = new Map<number, (verified: VerifiedBlocks) => void>();
  #nextId = 0;
  #idleTimer: NodeJS.Timeout | undefined;

  constructor(onFatal: (error: Error) => void, cores = availableParallelism()) {
    this.#onFatal = onFatal;
    this.#cores = cores;
  }

  get threadCount(): number {
    return this.#threads.length;
  }

  verify(
    { consenters, ...config }: ChannelConfig,
    from: BlockNumber,
    run: readonly Uint8Array[],
  ): Promise<VerifiedBlocks> {
    clearTimeout(this.#idleTimer);
    const thread = this.#leastBusyThread();
    thread.pendingBlocks += run.length;
    const id = this.#nextId++;
    const serializable = {
      ...config,
      consenters: consenters.map(({ key, ...consenter }) => consenter),
    };
    const request: BlockVerificationRequest = { id, config: serializable, from, run };
    thread.worker.postMessage(request, transferableBuffers(run));
    return new Promise((resolve) =>
      this.#pending.set(id, (verified) => {
        thread.pendingBlocks -= run.length;
        resolve(verified);
      }),
    );
  }

  /** Starts another thread only if all are busy. */
  #leastBusyThread(): Thread {
    const [first] = this.#threads.toSorted((a, b) => a.pendingBlocks - b.pendingBlocks);
    if (first === undefined) return this.#startThread();
    const { length } = this.#threads;
    const blocksMin = length + 1 < this.#cores ? 1 : lastCoreBlocksMin;
    const isFull = length === Math.min(threadsMax, this.#cores);
    return isFull || first.pendingBlocks < blocksMin ? first : this.#startThread();
  }

  #startThread(): Thread {
    const worker = new Worker(new URL('./block-verifier-worker.js', import.meta.url));
    const thread = { worker, pendingBlocks: 0 };
    worker.on('message', ({ id, verified }: BlockVerificationResult) => {
      this.#pending.get(id)?.(verified);
      this.#pending.delete(id);
      if (this.#pending.size === 0)
        this.#idleTimer = setTimeout(() => void this.close(), idleTimeoutMs).unref();
    });
    worker.on('error', this.#onFatal);
    worker.unref();
    this.#threads.push(thread);
    return thread;
  }

  async close(): Promise<void> {
    clearTimeout(this.#idleTimer);
    await Promise.all(this.#threads.splice(0).map(({ worker }) => worker.terminate()));
  }
}

/** The buffers to transfer to another thread instead of copying them. */
export function transferableBuffers(views: readonly Uint8Array[]): ArrayBuffer[] {
  return [...new Set(views.map(({ buffer }) => buffer as ArrayBuffer))];
}
