/**
 * Decides when an orderer leaves an epoch. Once the next config is on disk, it waits a moment for
 * connected orderers that have not certified the last block: they may need its signature
 * (protocol.md §11).
 */
import type { BlockNumber } from '../../ledger/types.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { ReplicaId, Trace } from '../consensus/types.ts';

const handoverTimeoutTicks = 20;

export class EpochHandover {
  /** The decided block with the next config. */
  #nextConfigBlock: BlockNumber | undefined;
  /** The last config block for which the epoch was left. */
  #completedConfigBlock = 0;
  #ticks = 0;
  readonly #trace: Trace | undefined;

  constructor(trace: Trace | undefined) {
    this.#trace = trace;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.#nextConfigBlock !== undefined;
  }

  /** Call when a block with a new config is decided. */
  schedule(configBlock: BlockNumber): void {
    if (configBlock > this.#completedConfigBlock)
      this.#nextConfigBlock = Math.max(configBlock, this.#nextConfigBlock ?? 0);
  }

  /** Returns the config block once, when the epoch is to be left. */
  tick(
    { peers, certified, self }: ConsensusStatus,
    durableHeight: number,
  ): BlockNumber | undefined {
    const configBlock = this.#nextConfigBlock;
    if (configBlock === undefined) return undefined;
    if (durableHeight <= configBlock) {
      this.#explain('the config block is not certified and on disk', configBlock);
      return undefined;
    }
    const behind = peers.findIndex(
      ({ connected, status }, peer) =>
        peer !== self && connected && (status?.certified ?? 0) < certified,
    );
    if (behind >= 0 && ++this.#ticks < handoverTimeoutTicks) {
      this.#explain('an orderer has not certified the last blocks', configBlock, behind);
      return undefined;
    }
    this.#nextConfigBlock = undefined;
    this.#completedConfigBlock = configBlock;
    return configBlock;
  }

  #explain(reason: string, block: BlockNumber, replica?: ReplicaId): void {
    this.#trace?.('next epoch not begun', { reason, replica, block });
  }
}
