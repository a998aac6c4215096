/**
 * The state of one replica in one epoch: a single mutable record that only `step` and the functions it
 * calls change. `restore.ts` creates it.
 */

import type { Voter } from '../../../counter/counter.ts';
import type { CounterCall, CounterVote, Report } from '../../../counter/interface.ts';
import type { ReplicaConfig } from '../config.ts';
import type { SharedSlot, SharedState } from '../shared/state.ts';
import type { Digest, Proposal, Reference, Sequence, View } from '../types.ts';
import type { Link } from './message.ts';

export type CoreConfig = ReplicaConfig & {
  /** In `crash`, what the counter needs to run inside the core. Undefined in `hybrid`. */
  readonly localCounter: Voter | undefined;
  linkOf(previous: Digest, proposal: Proposal): Link;
  /** True if the counter of `report.replica` made the report in this epoch. */
  isAuthentic(report: Report): boolean;
};

export type Replica = SharedState<Slot> & {
  readonly config: CoreConfig;

  /** The last report of this replica's counter. */
  own: Report;
  /** False from a start in `hybrid` until the counter has answered: `own` may be outdated till then. */
  isCounterRead: boolean;
  /** The call that is under way, and the vote that the counter will have after it. */
  call: { readonly type: CounterCall['kind']; readonly vote: CounterVote } | undefined;
  counterFault: string | undefined;

  /** By replica: the newest report. */
  readonly reports: Report[];
  /** By replica: the signatures that were verified at its expense in this tick. */
  readonly signatureChecks: number[];
  /** The highest vote that is known. It is of `view`. In `crash` it may stand for a proposal. */
  highest: Report;
  /** Of the highest decision that is known, which may be above `decided`. */
  proof: DecisionProof;
  /** The link of the last decision that was emitted. After a restart or a transfer it is unknown. */
  lastDecision: Link | undefined;

  /** The sequence of the newest proof in the journal. */
  journalledProof: Sequence;
  /** The journal has the links of all decisions up to this sequence, or a checkpoint above them. */
  journalledDecisions: Sequence;

  /** At the primary: the head at `proposed`, and the links that its counter has not been given yet. */
  proposedHead: Digest;
  unvoted: HeldLink[];
  /** At a backup in `hybrid`: the newest proposal, until it is journalled. */
  newestProposal: HeldLink | undefined;

  /** By head: what the chains that this replica needs were found to lack since the last tick. */
  readonly missingLinks: Map<Digest, Sequence>;
  readonly linksWithoutPayload: Map<Digest, HeldLink>;
  /** The heads whose link or payload was requested in this status interval. */
  readonly requestedHeads: Set<Digest>;
};

/** The reports decide the chain that ends in this vote, which is the lowest of theirs. */
export type DecisionProof = CounterVote & { readonly reports: readonly Report[] };

export type Slot = SharedSlot & {
  /** Usually one. Chains of several views can differ, and each new view removes needless ones. */
  links: HeldLink[];
  /** How many the journal has, including those that a new view has removed here. */
  journalledCount: number;
  /** The head that the primary of `proposedView` proposed first. */
  proposedHead: Digest | undefined;
  proposedView: View;
  /** A vote that ends at this sequence, of the highest view that has one. */
  report: Report | undefined;
  decidedHead: Digest | undefined;
};

export type HeldLink = Link & {
  /** True if it is in the journal. Its batches are kept then until the sequence is certified. */
  isJournalled: boolean;
  /** True if it was in the journal at the start, in the fault model `hybrid`. */
  isRestored: boolean;
  /** The batches that were not ready here when it was last looked at. */
  missing: readonly Reference[];
  /** The highest view whose chain is known to contain it, or −1. */
  assignedView: View;
};
