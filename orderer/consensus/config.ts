/** What a protocol is told about its channel: the fault model, limits, and local timing. */

import type { FaultModel } from '../../ledger/fault-model.ts';
import type { ReplicaId, Trace, View } from './types.ts';

/** All replicas of a channel must have the same values, except `self` and those marked as local. */
export type ReplicaConfig = FaultModel & {
  readonly self: ReplicaId;
  /** W: sequences between the low and the high watermark; a power of two, at least 2·K. */
  readonly window: number;
  /** K: sequences between two checkpoints. */
  readonly checkpointInterval: number;
  /** Maximum number of undecided sequences that a primary keeps in flight. */
  readonly depth: number;
  readonly referencesMax: number;
  readonly blockEnvelopesMax: number;
  readonly blockBytesMax: number;
  /** The channel settings that decide when a batch is stale. Default: none ever is. */
  readonly duplicateWindow?: number;
  readonly pruning?: 'forbidden' | 'allowed';
  /** Payload bytes, assembled and not certified, from which on no new proposals are accepted. */
  readonly uncertifiedBytesMax: number;
  /** True if a proposal for which all n replicas vote is decided after one round of votes. */
  readonly fastPath?: boolean | undefined;
  /** The channel setting. With it, suspicions are journalled. */
  readonly strictBlocks?: boolean | undefined;
  /** The epoch skips the views below this one: no replica proposes or votes there. Default: 0. */
  readonly firstView?: View;
  /** Local: T₀, and the interval between proposals that are not full, in ticks. */
  readonly viewTimeoutTicks: number;
  readonly paceTicks: number;
  /** Local: the length of a tick. Default: 10. */
  readonly tickMs?: number;
  /**
   * Local: ticks after which a disconnected primary is suspected although no work is pending.
   * Undefined: the next batch ends its view.
   */
  readonly idleTimeoutTicks?: number | undefined;
  /**
   * Local: true if a primary waits after each decision until as many envelopes are ready as were just
   * ordered or waiting, or for the input `proposal-due`.
   */
  readonly isGathering?: boolean;
  /** Local: maximum interval between two status messages, in ticks. */
  readonly statusTicks: number;
  /** Local: explains delays and rejections in the debug log. */
  readonly trace?: Trace | undefined;
};

/** True if a tick that is this late shows that the process was suspended, and not merely busy. */
export function isSuspension(
  config: Pick<ReplicaConfig, 'viewTimeoutTicks'>,
  missedTicks: number,
): boolean {
  return 2 * missedTicks >= config.viewTimeoutTicks;
}
