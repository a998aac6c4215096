/**
 * Verifies the certificates of fetched blocks on worker threads (`block-verifier-worker.ts`). Each
 * certificate has a quorum of signatures, which would block the thread of the channel. Threads are
 * started on demand and stopped when idle. The channels of a thread share one pool.
 */

import type { ChannelConfig, ChannelRules } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import { coreCount } from '../runtime/cores.ts';
import { VerifierThread } from './verifier-thread.ts';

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
const idleTimeoutMs = 10_000;

type Thread = {
  readonly worker: VerifierThread<BlockVerificationRequest, VerifiedBlocks>;
  pendingBlocks: number;
};

export class BlockVerifierPool implements BlockVerifier {
  readonly #cores: number;
  #threads: Thread[] = [];
  readonly #configIds = new WeakMap<ChannelConfig, number>();
  #configCount = 0;

  constructor(cores = coreCount) {
    this.#cores = cores;
  }

  /** Rejects if the worker fails. */
  async verify(
    config: ChannelConfig,
    from: BlockNumber,
    run: readonly Uint8Array[],
  ): Promise<VerifiedBlocks> {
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
    thread.pendingBlocks += run.length;
    const verified = await new Promise<VerifiedBlocks>((resolve, reject) =>
      thread.worker.request(request, transferableBuffers(run), { resolve, reject }),
    );
    thread.pendingBlocks -= run.length;
    return verified;
  }

  /** Starts another thread only if all are busy. */
  #leastBusyThread(): Thread {
    this.#threads = this.#threads.filter(({ worker }) => !worker.isStopped);
    const [first] = this.#threads.toSorted((a, b) => a.pendingBlocks - b.pendingBlocks);
    if (first === undefined) return this.#startThread();
    const { length } = this.#threads;
    const blocksMin = length + 1 < this.#cores ? 1 : lastCoreBlocksMin;
    const isFull = length === Math.min(threadsMax, this.#cores);
    return isFull || first.pendingBlocks < blocksMin ? first : this.#startThread();
  }

  #startThread(): Thread {
    const module = new URL('./block-verifier-worker.js', import.meta.url);
    const thread: Thread = { worker: new VerifierThread(module, idleTimeoutMs), pendingBlocks: 0 };
    this.#threads.push(thread);
    return thread;
  }

  async close(): Promise<void> {
    await Promise.all(this.#threads.splice(0).map(({ worker }) => worker.stop()));
  }
}

/** One for each thread that runs channels. */
export const sharedBlockVerifier: BlockVerifier = new BlockVerifierPool();

/** The buffers to transfer to another thread instead of copying them. */
export function transferableBuffers(views: readonly Uint8Array[]): ArrayBuffer[] {
  return [...new Set(views.map(({ buffer }) => buffer as ArrayBuffer))];
}
