/** The messages that all protocols exchange, and the effects that the shared rules emit. */

import type { CommonRecord, Effect } from '../effect.ts';
import type { PeerStatus } from '../status.ts';
import type { ChainPoint, CheckpointCertificate, Proof, Sequence, View } from '../types.ts';

/** The signed state of the chain after a sequence. */
export type Checkpoint = ChainPoint & { readonly kind: 'checkpoint'; readonly proof: Proof };

/** Sent to a replica whose low watermark is below this checkpoint. */
type StableCheckpoint = {
  readonly kind: 'stable-checkpoint';
  readonly certificate: CheckpointCertificate;
};

/** The state of the sender. Sent every 100 ms, and at once after a change of view or suspicion. */
export type Status = PeerStatus & {
  readonly kind: 'status';
  readonly stable: Sequence;
  /** Wall clock of the sender, ms. */
  readonly clock: number;
  /**
   * By replica. A replica whose journal was rolled back detects it from these. It asks for them by
   * `isAwaitingPeerHistory`.
   */
  readonly lastReceived: readonly LastReceived[];
};

/**
 * The highest view and the highest sequence in the view-changes and votes received from a replica.
 */
export type LastReceived = { readonly view: View; readonly sequence: Sequence };

export type SharedMessage = Checkpoint | StableCheckpoint | Status;

type SharedEffect = Exclude<
  Effect<SharedMessage, CommonRecord, Checkpoint>,
  { kind: 'call-counter' }
>;

/** The list of effects of any protocol. */
export type Outbox = { readonly push: (effect: SharedEffect) => void };
