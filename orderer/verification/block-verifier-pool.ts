/**
 * Verifies the certificates of fetched blocks on worker threads (`block-verifier-worker.ts`). Each
 * certificate has a quorum of signatures, which would block the thread of the channel. Threads are
 * started on demand and stopped when idle. The channels of a thread share one pool.
 */

import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { ChannelConfig, ChannelRules } from '../../ledger/config/config.ts';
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
export type SerializableConfig = Omit<ChannelConfig, 'consenters'> &
  ChannelRules & {
    readonly consenters: readonly Omit<Consenter, 'key'>[];
  };

export type BlockVerificationRequest = {
  readonly config: SerializableConfig;
  /** Equal in requests with the same config. Two chains may have the same name and block numbers. */
  readonly configId: number;
  readonly from: BlockNumber;
  readonly run: readonly Uint8Array[];
};

/** Leaves cores to other processes. */
const threadsMax = 4;
/**
 * A thread for the last core is started only if this number of blocks waits for each other one, as small
 * blocks do. With large ones that core is busy receiving and writing, and a thread costs half a
 * second of CPU to start and to compile its code.
 */
const lastCoreBlocksMin = 256;
/** Idle threads are stopped after this time: each uses about 30 MiB. */
const idleTimeoutMs = 10_000;

type Thread = {
  readonly worker: Worker;
  pendingBlocks: number;
  /** For each request without a result, oldest first. */
  readonly pending: { resolve(verified: VerifiedBlocks): void; reject(error: Error): void }[];
};

export class BlockVerifierPool implements BlockVerifier {
  readonly #cores: number;
  #threads: Thread[] = [];
  readonly #configIds = new WeakMap<ChannelConfig, number>();
  #configCount = 0;
  #idleTimer: NodeJS.Timeout | undefined;

  constructor(cores = availableParallelism()) {
    this.#cores = cores;
  }

  get threadCount(): number {
    return this.#threads.length;
  }

  /** Rejects if the worker fails. */
  async verify(
    config: ChannelConfig,
    from: BlockNumber,
    run: readonly Uint8Array[],
  ): Promise<VerifiedBlocks> {
    clearTimeout(this.#idleTimer);
    const thread = this.#leastBusyThread();
    const configId = this.#configIds.get(config) ?? this.#configCount++;
    this.#configIds.set(config, configId);
    const consenters = config.consenters.map(({ key, ...consenter }) => consenter);
    const request: BlockVerificationRequest = {
      config: { ...config, consenters },
      configId,
      from,
      run,
    };
    thread.worker.postMessage(request, transferableBuffers(run));
    thread.pendingBlocks += run.length;
    const verified = await new Promise<VerifiedBlocks>((resolve, reject) =>
      thread.pending.push({ resolve, reject }),
    );
    thread.pendingBlocks -= run.length;
    return verified;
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
    const thread: Thread = { worker, pendingBlocks: 0, pending: [] };
    worker.on('message', (verified: VerifiedBlocks) => {
      thread.pending.shift()?.resolve(verified);
      if (this.#threads.every(({ pending }) => pending.length === 0))
        this.#idleTimer = setTimeout(() => void this.close(), idleTimeoutMs).unref();
    });
    worker.on('error', (error) => {
      this.#threads = this.#threads.filter((other) => other !== thread);
      for (const { reject } of thread.pending.splice(0)) reject(error);
    });
    worker.unref();
    this.#threads.push(thread);
    return thread;
  }

  async close(): Promise<void> {
    clearTimeout(this.#idleTimer);
    await Promise.all(this.#threads.splice(0).map(({ worker }) => worker.terminate()));
  }
}

/** One for each thread that runs channels. */
export const sharedBlockVerifier: BlockVerifier = new BlockVerifierPool();

/** The buffers to transfer to another thread instead of copying them. */
export function transferableBuffers(views: readonly Uint8Array[]): ArrayBuffer[] {
  return [...new Set(views.map(({ buffer }) => buffer as ArrayBuffer))];
}
