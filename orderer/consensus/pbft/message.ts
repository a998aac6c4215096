/**
 * The messages that replicas exchange about the order (protocol.md §3–§9), the journal records, and the inputs and
 * effects of `step` with them. The sender is part of the input, not of the message: the transport has
 * authenticated it. Messages that must convince third parties carry a signature in `proof`, which
 * `wire/message-authenticator.ts` adds and verifies.
 */

import type { Effect as AnyEffect, CommonRecord } from '../effect.ts';
import type { Input as AnyInput } from '../input.ts';
import type { Checkpoint, SharedMessage } from '../shared/message.ts';
import type {
  CheckpointCertificate,
  Digest,
  Proof,
  Proposal,
  ReplicaId,
  Sequence,
  View,
} from '../types.ts';

/** The primary's proposal for one sequence. Not a vote. */
export type PrePrepare = {
  readonly kind: 'pre-prepare';
  readonly view: View;
  readonly proposal: Proposal;
  /** Digest of the proposal, computed by the receiver's codec. */
  readonly digest: Digest;
};

/** A proposal for a sequence, by its digest. */
type ProposalId = { readonly sequence: Sequence; readonly digest: Digest };

/** A proposal in a view. In P and Q, the highest in which the sender prepared or pre-prepared it. */
export type Entry = ProposalId & { readonly view: View };

export type Prepare = Entry & { readonly kind: 'prepare' };

export type Commit = Entry & { readonly kind: 'commit' };

export type Vote = Prepare | Commit;

/** The sender decided this digest. f+1 equal messages decide the sequence, in any view. */
export type Decided = ProposalId & { readonly kind: 'decided' };

export type ViewChange = {
  readonly kind: 'view-change';
  /** The requested view. */
  readonly view: View;
  readonly from: ReplicaId;
  readonly checkpoint: CheckpointCertificate;
  /** P: at most one entry per sequence. Ascending by sequence. */
  readonly prepared: readonly Entry[];
  /** Q: possibly several digests per sequence. Ascending by sequence, then digest. */
  readonly prePrepared: readonly Entry[];
  readonly proof: Proof;
};

export type NewView = {
  readonly kind: 'new-view';
  readonly view: View;
  /** At least a quorum of view-changes, ascending by sender. */
  readonly viewChanges: readonly { readonly replica: ReplicaId; readonly digest: Digest }[];
  /**
   * One choice for every sequence from the highest checkpoint + 1 up to the highest in any P or Q.
   */
  readonly choices: readonly ProposalId[];
  readonly proof: Proof;
};

/** Asks for the proposal with this digest. */
export type ProposalRequest = ProposalId & { readonly kind: 'proposal-request' };
export type ProposalResponse = {
  readonly kind: 'proposal-response';
  readonly proposal: Proposal;
  readonly digest: Digest;
};

/** Asks for a view-change that a new-view refers to. The answer is the `ViewChange` itself. */
export type ViewChangeRequest = {
  readonly kind: 'view-change-request';
  readonly replica: ReplicaId;
  readonly digest: Digest;
};

/** The messages that must convince third parties. */
export type SignedMessage = Checkpoint | ViewChange | NewView;

export type Message =
  | PrePrepare
  | Prepare
  | Commit
  | Decided
  | ViewChange
  | NewView
  | ProposalRequest
  | ProposalResponse
  | ViewChangeRequest
  | SharedMessage;

export type Input = AnyInput<Message>;
export type Effect = Exclude<
  AnyEffect<Message, CoreRecord, SignedMessage>,
  { kind: 'call-counter' }
>;

/**
 * A journal record. After a crash `restore` applies them in the order in which they were written.
 */
export type CoreRecord =
  | ({ readonly kind: 'pre-prepared' } & Omit<PrePrepare, 'kind'>)
  | ({ readonly kind: 'prepared' } & Entry)
  /**
   * Our own view-change or new-view, before it is sent. Another replica's new-view, and the
   * view-changes that it refers to, before we vote in its view.
   */
  | {
      readonly kind: 'view';
      readonly message: Extract<Message, { kind: 'view-change' | 'new-view' }>;
    }
  /**
   * This replica decides a proposal that is not its last vote, and will answer and sign its block. Without
   * the record, an operator's restart could not rebuild that block, and after a loss of power the replica
   * could take itself for an old copy (`rollback-check.ts`). Earlier versions stored no proposal.
   */
  | { readonly kind: 'learned'; readonly sequence: Sequence; readonly proposal?: Proposal }
  | CommonRecord;
