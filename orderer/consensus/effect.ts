/**
 * The effects that a protocol's `step` returns. `ReplicaRunner` executes them in the order given, and
 * passes results back as inputs.
 *
 * A `persist` is durable before any later `send`, `multicast`, `decide` or `call-counter` is executed.
 * The payload that a vote vouches for is durable too: it is journalled before `ready`. The runner
 * continues to call `step` while a `persist` is being written: later effects queue behind it, and one
 * sync serves them all. The only exception is `multicast` with `early: true`, for a proposal that is not
 * a vote and for a report that the counter has made durable: it may overtake a `persist`, except one
 * that changes the view.
 */

import type { CounterCall } from '../../counter/interface.ts';
import type {
  CheckpointCertificate,
  Decision,
  FaultReport,
  Reference,
  ReplicaId,
  View,
} from './types.ts';

/** The records of every protocol. Recovery and the trimming of the journal depend on them. */
export type CommonRecord =
  /** The low watermark has risen to this checkpoint. */
  | { readonly kind: 'stable'; readonly certificate: CheckpointCertificate }
  /** This replica suspects this view and all before it. */
  | { readonly kind: 'suspicion'; readonly view: View }
  /** This replica may have forgotten votes, and does not vote from here on. */
  | { readonly kind: 'recovering' };

/** `Signed`: the messages that must convince third parties. */
export type Effect<Message, Record, Signed = Message> =
  | { readonly kind: 'persist'; readonly record: Record }
  | { readonly kind: 'send'; readonly to: ReplicaId; readonly message: Message }
  /** To all other replicas. `early`: see above. */
  | { readonly kind: 'multicast'; readonly message: Message; readonly early?: true }
  /**
   * Sign this message, whose `proof` is empty, and pass it back as an input `message` from this
   * replica. The core persists and sends it then. Other inputs may come first, and a message is not
   * passed back if a later one of its kind has replaced it.
   */
  | {
      readonly kind: 'sign';
      readonly message: Signed;
    }
  /**
   * Call this replica's trusted counter; only in the fault model `hybrid`. Answered by
   * `counter-answered`, and no other call is emitted before that.
   */
  | { readonly kind: 'call-counter'; readonly call: CounterCall }
  /**
   * Fetch the batches of a proposal that are not ready here. Answered by `ready` or `votable` for each batch, even if
   * it was held already. Repeated until then.
   */
  | {
      readonly kind: 'fetch';
      readonly references: readonly Reference[];
      /** The other replicas that are known to support the proposal. A correct one has its batches, or is fetching them. */
      readonly voters: readonly ReplicaId[];
      /** True if b+1 replicas have voted for the proposal. */
      readonly areVoted: boolean;
    }
  /** The next sequence is decided: in order, without gaps, once each. Answered by `assembled`. */
  | ({ readonly kind: 'decide' } & Decision)
  /** This replica lags: fetch blocks and state up to the certificate. Answered by `caught-up`. */
  | {
      readonly kind: 'catch-up';
      readonly certificate: CheckpointCertificate;
      readonly from: readonly ReplicaId[];
    }
  | { readonly kind: 'report'; readonly fault: FaultReport };
