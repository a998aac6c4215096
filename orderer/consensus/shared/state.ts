/**
 * The part of a replica's state that all protocols have. Each protocol adds its own fields to the same
 * mutable record. Everything that grows is bounded by the window W and the number of replicas n.
 */

import type { ReplicaConfig } from '../config.ts';
import type { Turnout } from '../turnout.ts';
import type {
  ChainPoint,
  CheckpointCertificate,
  Digest,
  Proposal,
  Reference,
  ReplicaId,
  Sequence,
  View,
} from '../types.ts';
import type { Checkpoint, Status } from './message.ts';

export type SharedState<Slot extends SharedSlot = SharedSlot> = {
  readonly config: ReplicaConfig;
  readonly quorum: number;
  /** f+1. */
  readonly weakQuorum: number;
  /** The epoch begins above this sequence. */
  readonly epochStart: Sequence;
  /** True if the newest decision was the last of this epoch. Lagging replicas are still helped. */
  isEpochOver: boolean;
  /** True if this replica may have forgotten votes: it follows the others and does not vote. */
  recovering: boolean;
  /**
   * True from a start until a quorum has reported the last votes it received; no votes until then.
   */
  isAwaitingPeerHistory: boolean;
  /** True while the orderer reads from the chains of others whether this replica forgot blocks. */
  isCheckingChains: boolean;
  /** As the last tick said; see `PeerStatus`. */
  lacksCounter: boolean;
  /** The highest sequence this replica voted on. */
  lastVoted: Sequence;

  /** The view that this replica entered last. */
  view: View;
  /** The view that it asked for last: equal to `view` unless a view change is under way. */
  requestedView: View;
  /** The highest view that it suspects, or −1. It never falls. */
  suspectedView: View;
  /** The cause of that suspicion, while it is recent. */
  suspicionCause: SuspicionCause | undefined;
  /** The view that the journal named at a restart, or −1: this replica proposes nothing in it. */
  restoredView: View;
  /** By sequence mod W. */
  readonly slots: (Slot | undefined)[];
  readonly pool: BatchPool;
  /** Sequences that lack a proposal, payload, room or a valid time: every tick tries them again. */
  readonly blockedSequences: Set<Sequence>;
  /** The highest stable checkpoint that this replica has reached, and its certificate. */
  lowWatermark: Sequence;
  stableCheckpoint: CheckpointCertificate;
  /** The highest stable checkpoint it has seen a certificate of, reached or not. */
  newestCheckpoint: CheckpointCertificate;
  /** The highest sequence accepted. */
  accepted: Sequence;
  /** The highest sequence this replica proposed in this view. */
  proposed: Sequence;
  /** All sequences up to these are decided and emitted; made into blocks; certified and durable. */
  decided: Sequence;
  assembled: Sequence;
  certified: Sequence;
  /** The highest time of an accepted proposal, in ms since 1970. */
  agreedTime: number;
  /** Payload bytes of assembled sequences that are not certified. */
  uncertifiedBytes: number;
  readonly speedLimit: SpeedLimit;
  /** This replica's own checkpoints above the low watermark, ascending. */
  pendingCheckpoints: PendingCheckpoint[];
  /** Checkpoint messages by sender; of each the latest W/K, by checkpoint number mod W/K. */
  readonly checkpoints: readonly (Checkpoint | undefined)[][];
  /** The target of the running state transfer, or 0. No decision is emitted during a transfer. */
  transferTarget: Sequence;

  readonly peers: readonly Peer[];
  /** Ticks received. Timeouts are counted in these. */
  ticks: number;
  /** Ticks that passed, missed ones included. The pace is measured in these. */
  elapsedTicks: number;
  /** Wall clock at the last tick, ms. */
  clock: number;
  readonly timers: Timers;
  /** The primary proposes null requests up to this sequence. */
  nullRequestsTo: Sequence;
  /** `elapsedTicks` at the last proposal. */
  proposedAt: number;
  /** The primary's next proposal waits for this many envelopes, unless the pace interval is over. */
  awaitedEnvelopes: number;
  readonly turnout: Turnout;
  /** The last status sent, and the tick. */
  lastStatus: Status | undefined;
  lastStatusAt: number;
  /** True after a restart until the restored votes have been sent again. */
  shouldResend: boolean;
};

/** What a replica holds of one sequence. Stays below the low watermark until the slot is reused. */
export type SharedSlot = {
  readonly sequence: Sequence;
  /** These are set when the decision is emitted. `decidedAt` is a tick. */
  decision: Proposal | undefined;
  decidedAt: number;
  /** Of the batches that took effect. It is set when the sequence is assembled. */
  payloadBytes: number;
};

/** What a replica knows of another one. */
export type Peer = {
  status: Status | undefined;
  /** The highest sequence it voted on. */
  lastVoted: Sequence;
  /** The highest view in a view-change or report of it. */
  lastViewChange: View;
  /** The highest view it entered or asked for. */
  requestedView: View;
  /** The highest view that it has suspected, or −1. */
  suspectedView: View;
  /** Its wall clock minus ours, ms. */
  clockOffset: number;
  connected: boolean;
  /** True if it was ever connected since our own start. */
  wasConnected: boolean;
  /** Its status when we last checked whether it needs messages again, and the tick. */
  checkedStatus: Status | undefined;
  checkedAt: number;
  /** The tick in which it was last told of decisions that it had missed. */
  helpedAt: number;
  /** Ticks for which it has lagged while no checkpoint was near. */
  lagTicks: number;
  /** The tick in which null requests were last due because of it. */
  nullRequestsAt: number;
  /** View-changes and proposals sent at its request in this status interval. */
  viewChangesSent: number;
  proposalsSent: number;
  /** The highest sequence whose proposal was sent at its request. */
  proposalsSentTo: Sequence;
};

/** Why a primary is suspected. */
export type SuspicionCause =
  | 'restarted'
  | 'disconnected'
  | 'no progress'
  | 'a batch is overdue'
  | 'the view does not begin'
  | 'the primary has given up'
  | 'others suspect the primary';

/** All in ticks, except the first two. */
type Timers = {
  /** k: the view timeout is T₀·2^k. */
  doublings: number;
  /** Sequences that have taken effect since k last fell for that reason. */
  effectiveSequences: number;
  /** Lower limit of the view timeout because of a slow network or disk. Falls by one per tick. */
  measuredTimeout: number;
  /** The longest that a batch has been due. */
  oldestDue: number;
  /** A sequence was under way, and none was decided. */
  undecided: number;
  /** The primary was disconnected, and a quorum connected. Runs only with `idleTimeoutTicks`. */
  primaryLost: number;
  /** Since the last suspicion; missed ticks included. */
  unsuspected: number;
  /** A quorum asked for our requested view or a higher one, and no new-view came. */
  viewChange: number;
  /** A stable checkpoint was above our last decision. */
  behindCheckpoint: number;
  /** A quorum, this replica included, was connected. */
  quorumConnected: number;
  /**
   * Ticks in which the primary neglected batches, less those in which it did not; never below 0.
   */
  slowPrimary: number;
};

/** See `speed-limit.ts`. */
type SpeedLimit = {
  /** Until it ends at a primary; 0 if there is no limit. */
  ticksLeft: number;
  /** The sequences up to this one do not count. */
  above: Sequence;
  /** How many blocks the decisions are ahead of the time that has passed. */
  usedBlocks: number;
  /** How many blocks have been decided under any limit. */
  passedBlocks: number;
};

/** A checkpoint of our own; `signed` once its signature was asked for. */
type PendingCheckpoint = ChainPoint & { signed: boolean };

export type BatchPool = {
  readonly batches: Map<Digest, PooledBatch>;
  /** By origin: batches that are not ordered yet, ascending by incarnation and number. */
  readonly waitingByOrigin: readonly PooledBatch[][];
  /** The origin that comes first in the next proposal. */
  nextOrigin: ReplicaId;
  /** As the last tick said. */
  unacknowledged?: ReadonlySet<Digest> | undefined;
};

export type PooledBatch = {
  readonly reference: Reference;
  /** The content of a proposal that references it. */
  readonly content: 'batches' | 'config';
  /** The sequence for which it was last accepted, or 0. It may be proposed again once that is assembled. */
  sequence: Sequence;
  /** Took effect. Kept up to the next stable checkpoint, so that a repeated `ready` is harmless. */
  ordered: boolean;
  /** The tick since which it waits. */
  readyAt: number;
  /** Ticks for which it has been due, and the sequence at which a pause first stopped them (`due-batches.ts`). */
  dueTicks: number;
  firstPausedAt: Sequence | undefined;
  /** While it is the next batch of its origin under the speed limit: the `passedBlocks` from which its lifetime counts. */
  lifetimeFrom: number | undefined;
};

export function primaryOf(state: SharedState, view: View): ReplicaId {
  return view % state.config.n;
}

/** True for a view that all replicas suspect from the start of the epoch (pbft/protocol.md §11). */
export function isSkipped({ config }: SharedState, view: View): boolean {
  return view < (config.firstView ?? 0);
}

/** False during a view change. Nothing is accepted in a view that this replica has left. */
export function isViewActive(state: SharedState): boolean {
  return state.view === state.requestedView;
}

/** True if the sequence is above the low watermark and at most W above it. */
export function isInWindow(state: SharedState, sequence: Sequence): boolean {
  return sequence > state.lowWatermark && sequence <= state.lowWatermark + state.config.window;
}

/** The slot of a sequence in the window, or below it while the slot is not reused. */
export function findSlot<Slot extends SharedSlot>(
  state: SharedState<Slot>,
  sequence: Sequence,
): Slot | undefined {
  const slot = state.slots[sequence % state.config.window];
  return slot?.sequence === sequence ? slot : undefined;
}
