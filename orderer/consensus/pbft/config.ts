/** Configuration of the core: limits of the channel, local timing, and digest functions. */

import type { FaultModel } from '../../../ledger/fault-model.ts';
import type { Trace } from '../trace.ts';
import type { Digest, Proposal, ReplicaId } from '../types.ts';
import type { ViewChange } from './message.ts';

/** All replicas of a channel must have the same values, except `self` and those marked as local. */
export type CoreConfig = FaultModel & {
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
  /** Payload bytes, decided and not certified, from which on no new proposals are accepted. */
  readonly uncertifiedBytesMax: number;
  /** Local: T₀, and the interval between proposals that are not full, in ticks. */
  readonly viewTimeoutTicks: number;
  readonly paceTicks: number;
  /**
   * Local: ticks after which a disconnected primary is suspected although no work is pending.
   * Undefined: the next batch ends its view.
   */
  readonly idleTimeoutTicks?: number | undefined;
  /** Local: maximum interval between two status messages, in ticks. */
  readonly statusTicks: number;
  /** Pure functions. Injected, so that a simulator can use cheap ones. */
  readonly digests: Digests;
  /** Local: explains delays and rejections in the debug log. */
  readonly trace?: Trace | undefined;
};

export type Digests = {
  proposal(proposal: Proposal): Digest;
  viewChange(message: ViewChange): Digest;
};
