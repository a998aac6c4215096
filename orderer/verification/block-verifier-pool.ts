/**
 * Verifies the certificates of fetched blocks. Each has a quorum of signatures, so a long chain is verified on
 * worker threads (`verifiers.ts`). The channels of a thread share one pool.
 */

import { budget } from '../../base/limits/budget.ts';
import { machine } from '../../base/limits/machine.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import { createBlockWork, transferableBuffers } from './block-work.ts';
import { Verifiers } from './verifiers.ts';

/** Interface for the stages. Tests and simulations have other implementations. */
export type BlockVerifier = Pick<BlockVerifierPool, 'verify'>;

/** Leaves cores to other processes. */
const threadsMax = Math.min(4, budget.verifierThreads);
/**
 * A thread for the last core is started only if this number of blocks waits for each other one, as small
 * blocks do. With large ones that core is busy receiving and writing, and a thread costs half a
 * second of CPU to start and to compile its code.
 */
const lastCoreBlocksMin = 256;

/** The number of waiting blocks from which each of `threads` is so busy that another one should start. */
export function busyBlockCount(threads: number, cores: number): number {
  return threads + 1 < cores ? 1 : lastCoreBlocksMin;
}

export class BlockVerifierPool {
  readonly #verifiers = new Verifiers({
    createWork: createBlockWork,
    module: new URL('./block-verifier-worker.js', import.meta.url),
    idleTimeoutMs: 10_000,
  });
  readonly #configIds = new WeakMap<ChannelConfig, number>();
  #configCount = 0;

  /**
   * Verifies consecutive blocks, of which `from` is the first number and `config` the config in force there.
   * The buffers are transferred: the caller must not use them afterwards. Rejects if the verifier fails.
   */
  async verify(
    config: ChannelConfig,
    from: BlockNumber,
    run: readonly Uint8Array[],
  ): Promise<VerifiedBlocks> {
    const busyLoad = busyBlockCount(this.#verifiers.threadCount, machine.cores);
    const verifier = this.#verifiers.select(threadsMax, busyLoad);
    const configId = this.#configIds.get(config) ?? this.#configCount++;
    this.#configIds.set(config, configId);
    const consenters = config.consenters.map(({ key, ...consenter }) => consenter);
    const request = { config: { ...config, consenters }, configId, from, run };
    return new Promise((resolve, reject) =>
      verifier.request(request, transferableBuffers(run), { weight: run.length, resolve, reject }),
    );
  }

  close(): Promise<void> {
    return this.#verifiers.close();
  }
}

/** One for each thread that runs channels. */
export const sharedBlockVerifier: BlockVerifier = new BlockVerifierPool();
