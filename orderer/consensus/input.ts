/** The inputs of a protocol's `step`. Messages have been checked: they are authentic and well-formed. */

import type { CounterAnswer } from '../../counter/interface.ts';
import type {
  Assembly,
  CheckpointCertificate,
  Digest,
  Reference,
  ReplicaId,
  Sequence,
} from './types.ts';

export type Input<Message> =
  /** A message from another replica, or our own one after signing (see effect `sign`). */
  | { readonly kind: 'message'; readonly from: ReplicaId; readonly message: Message }
  /**
   * This batch is held and valid here: replicas may prepare it, and a primary may propose it.
   * Repetitions are harmless. `isConfig`: it contains a config envelope only, and is ordered alone.
   */
  | { readonly kind: 'ready'; readonly reference: Reference; readonly isConfig?: boolean }
  /**
   * The proposals that lack this batch now may get a vote, if they have this content. The batch is not ready: it is
   * not proposed, and no replica waits for its order.
   */
  | {
      readonly kind: 'votable';
      readonly reference: Reference;
      readonly content: 'batches' | 'config' | 'any';
    }
  /**
   * Time passes. `clock`: wall clock in ms. `missedTicks`: ticks that were due before this one,
   * while the process was busy. `connected`: by replica, true if there is a live connection.
   * `diskTicks`: how long this replica's records wait for its disk, counter or key. `roundTicks`: how long a
   * quorum takes to answer it, which no f replicas can lengthen. `lacksCounter`: see `PeerStatus`.
   */
  | {
      readonly kind: 'tick';
      readonly clock: number;
      readonly missedTicks: number;
      readonly connected: readonly boolean[];
      readonly diskTicks?: number;
      readonly roundTicks?: number;
      /** Ready batches that the primary may be unable to get, so that it is not blamed for them in this tick. */
      readonly unacknowledged?: ReadonlySet<Digest> | undefined;
      readonly lacksCounter?: boolean;
    }
  /** The result of a `call-counter`. */
  | { readonly kind: 'counter-answered'; readonly answer: CounterAnswer }
  /** The result of a `decide`: a block, or none. One for each, in sequence order. */
  | ({ readonly kind: 'assembled' } & Assembly)
  /**
   * The chains of the other replicas were read after a start. `isOldCopy`: one has a block that this
   * replica signed, of a sequence above all in its journal.
   */
  | { readonly kind: 'chains-checked'; readonly isOldCopy: boolean }
  /** A primary is to wait for no further batches; see `ReplicaConfig.isGathering`. */
  | { readonly kind: 'proposal-due' }
  /** The administrators are about to begin a new epoch: this replica votes no more in this one. */
  | { readonly kind: 'abstain' }
  /** This peer is to send its status at once. */
  | { readonly kind: 'ask-for-status'; readonly peer: ReplicaId }
  /** All blocks up to this sequence are certified and durable here. Never goes back. */
  | { readonly kind: 'certified'; readonly sequence: Sequence }
  /** The state transfer is complete: ledger and channel state stand at this certificate. */
  | {
      readonly kind: 'caught-up';
      readonly certificate: CheckpointCertificate;
      /**
       * Ready batches that can no longer take effect, because the transfer skipped their sequences.
       */
      readonly obsolete: readonly Reference[];
      /** As for `assembled`. */
      readonly isEpochEnd?: boolean;
    };
