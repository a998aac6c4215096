/**
 * The effects that `step` returns. The shell (`orderer/consenter`) executes them in the order
 * given, and passes results back as inputs.
 *
 * A `persist` must be durable before any later `send`, `multicast` or `decide` is executed. The
 * payload that a PREPARE vouches for is durable too: it is journalled before `ready`. The shell may
 * continue to call `step` while a `persist` is being written: later effects queue behind it, and
 * one sync serves them all. The only exception is `multicast` with `early: true`, a pre-prepare,
 * which is not a vote: it may overtake a `persist`, except one that changes the view.
 */

import type { Digest, Proposal, Reference, ReplicaId, Sequence, View } from '../types.ts';
import type { CheckpointCertificate, Message } from './message.ts';

/**
 * A journal record. After a crash `restore` applies them in the order in which they were written.
 */
export type CoreRecord =
  | {
      readonly kind: 'pre-prepared';
      readonly view: View;
      readonly proposal: Proposal;
      readonly digest: Digest;
    }
  | {
      readonly kind: 'prepared';
      readonly view: View;
      readonly sequence: Sequence;
      readonly digest: Digest;
    }
  /**
   * Our own view-change or new-view, before it is sent. Another replica's new-view, and the
   * view-changes that it refers to, before we vote in its view.
   */
  | {
      readonly kind: 'view';
      readonly message: Extract<Message, { kind: 'view-change' | 'new-view' }>;
    }
  | { readonly kind: 'stable'; readonly certificate: CheckpointCertificate }
  /**
   * This replica decides a sequence above all on which it voted, and will sign its block. Without the
   * record, it would take itself for an old copy after a loss of power (`rollback-check.ts`).
   */
  | { readonly kind: 'learned'; readonly sequence: Sequence }
  /** This replica may have forgotten votes, and does not vote from here on. */
  | { readonly kind: 'recovering' };

export type FaultReport = {
  /** A stable name for logs and metrics, e.g. 'conflicting-vote', 'equivocation', 'diverged'. */
  readonly code: string;
  readonly replica?: ReplicaId;
  readonly view?: View;
  readonly sequence?: Sequence;
};

export type Effect =
  | { readonly kind: 'persist'; readonly record: CoreRecord }
  | { readonly kind: 'send'; readonly to: ReplicaId; readonly message: Message }
  /** To all other replicas. `early`: see above. */
  | { readonly kind: 'multicast'; readonly message: Message; readonly early?: true }
  /**
   * Sign this message, whose `proof` is empty, and pass it back at once as an input `message` from
   * this replica. The core persists and sends it then.
   */
  | {
      readonly kind: 'sign';
      readonly message: Extract<Message, { kind: 'checkpoint' | 'view-change' | 'new-view' }>;
    }
  /**
   * Fetch batches that are not ready here from any of these replicas. Answered by `ready` for each
   * batch, even if it was held already. Repeated with a longer list as more replicas show that they
   * hold them.
   */
  | {
      readonly kind: 'fetch';
      readonly references: readonly Reference[];
      readonly from: readonly ReplicaId[];
      /**
       * True if f+1 replicas voted for the batches: at least one of them is correct and has
       * validated them.
       */
      readonly areKnownValid: boolean;
    }
  /** The next sequence is decided: in order, without gaps, once each. Answered by `assembled`. */
  | {
      readonly kind: 'decide';
      readonly sequence: Sequence;
      readonly digest: Digest;
      readonly proposal: Proposal;
    }
  /** This replica lags: fetch blocks and state up to the certificate. Answered by `caught-up`. */
  | {
      readonly kind: 'catch-up';
      readonly certificate: CheckpointCertificate;
      readonly from: readonly ReplicaId[];
    }
  | { readonly kind: 'report'; readonly fault: FaultReport };
