/**
 * The state of one replica in one epoch: a single mutable record that only `step` and the functions
 * it calls change. Everything that grows is bounded by the window W and the number of replicas n.
 * `restore.ts` creates it, or rebuilds it from the journal.
 */

import type { ReplicaConfig } from '../config.ts';
import type { SharedSlot, SharedState } from '../shared/state.ts';
import type { Digest, Proposal, Reference, Sequence, View } from '../types.ts';
import type { Entry, NewView, PrePrepare, ViewChange, Vote } from './message.ts';

/** The configuration of a PBFT replica. */
export type CoreConfig = ReplicaConfig & {
  /** Pure functions. Injected, so that a simulator can use cheap ones. */
  readonly digests: Digests;
};

export type Digests = {
  proposal(proposal: Proposal): Digest;
  viewChange(message: ViewChange): Digest;
};

export type Replica = SharedState<Slot> & {
  readonly config: CoreConfig;
  /**
   * The highest sequence that the journal names as decided without a vote of this replica. A block
   * that it signed belongs to a sequence up to this one or `lastVoted`.
   */
  lastLearned: Sequence;

  /** The new-view message that began `view`; undefined in view 0. */
  newView: NewView | undefined;
  /** The view-changes that `newView` refers to. */
  evidence: readonly ViewChange[];
  /** `newView` chose the proposals of the sequences above `chosenAbove` and up to `chosenTo`. */
  chosenAbove: Sequence;
  chosenTo: Sequence;
  /** The latest view-change of each replica, and its digest. */
  readonly viewChanges: ({ readonly message: ViewChange; readonly digest: Digest } | undefined)[];
  /** By sender: the highest new-view that it has sent, while that view is not entered. */
  readonly newViews: (NewView | undefined)[];
  /** By sender: the tick in which its last invalid new-view was found. Checking one can take milliseconds. */
  readonly newViewRejectedAt: number[];
  /** By sender: the tick from which it may be asked again for the view-changes of its new-view. */
  readonly viewChangeRequestAt: number[];
  /** View-changes that `newViews` or `draft` refer to, and that `viewChanges` may no longer hold. */
  readonly referencedViewChanges: Map<Digest, ViewChange>;
  /** The last new-view that this replica has drafted, without its signature. */
  draft: NewView | undefined;

  /** By sequence mod W. */
  readonly boards: readonly Board[];
  readonly fastPath: FastPath;
};

/** What a replica has learned about waiting for all PREPAREs (`fast-path.ts`). */
type FastPath = {
  /** True if all PREPAREs came before a quorum of COMMITs in the last race of this view. */
  isFaster: boolean;
  /** Counts the ticks that fell into a hold. Fast decisions lower it (`fast-path.ts`). */
  lateTicks: number;
  /** No COMMIT is held up to this sequence. */
  pausedTo: Sequence;
  /** The number of sequences that it decided. */
  decisions: number;
};

/**
 * The last message of each replica for one slot (sequence mod W) of the order lane. Only a higher
 * (sequence, view) replaces one. So votes for later views and windows are kept, one per sender and
 * slot, and a Byzantine replica overwrites only its own.
 */
export type Board = {
  readonly prePrepares: (PrePrepare | undefined)[];
  /** The COMMIT of a replica stands in for its PREPARE, if that is not here. */
  readonly prepares: Registers;
  readonly commits: Registers;
};

/** By replica. */
export type Registers = (Vote | undefined)[];

export type Slot = SharedSlot & {
  readonly board: Board;
  /** Proposals by digest: accepted, journalled or decided here, or fetched. */
  readonly proposals: Map<Digest, Proposal>;
  /** The one proposal accepted in `acceptedView`. */
  accepted: Digest | undefined;
  acceptedView: View;
  /** The tick in which this replica began to hold its COMMIT in `acceptedView`. */
  heldAt: number | undefined;
  /** True if a status showed a replica that makes no progress below this sequence. */
  isCommitWanted: boolean;
  /** P: prepared here, in the highest view. */
  prepared: Entry | undefined;
  /** Q: journalled here as pre-prepared, each digest with its highest view. */
  prePrepared: readonly Entry[];
  /** By replica: the digest that it says it decided. */
  readonly reportedDecisions: (Digest | undefined)[];
  decided: Digest | undefined;
  /** The decision, if the journal has it in a record of its own. */
  learned: Proposal | undefined;
  /** Batches of the proposal `missingFor` that are not ready here. */
  missingFor: Digest | undefined;
  missing: readonly Reference[];
  /** Our last request for missing data, and its tick. */
  requested:
    | { readonly digest: Digest; readonly part: 'proposal' | 'payload'; readonly at: number }
    | undefined;
};
