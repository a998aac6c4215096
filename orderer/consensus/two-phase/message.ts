/**
 * The messages and journal records of the two-phase protocol, and the inputs and effects of `step` with
 * them (protocol.md §2). The sender is part of the input: the transport has authenticated it.
 */

import type { Report } from '../../../counter/interface.ts';
import type { Effect as AnyEffect, CommonRecord } from '../effect.ts';
import type { Input as AnyInput } from '../input.ts';
import type { Checkpoint, SharedMessage } from '../shared/message.ts';
import type { Digest, Proposal, Sequence, View } from '../types.ts';

/** A proposal in a chain. The receiver's codec computes `digest` and `head`. */
export type Link = {
  /** The head of the chain before the proposal. */
  readonly previous: Digest;
  readonly proposal: Proposal;
  readonly digest: Digest;
  /** The head after it, which names the link and the whole chain below. */
  readonly head: Digest;
};

/** The primary extends the chain of its view. Not a vote. */
export type ProposalMessage = {
  readonly kind: 'proposal';
  readonly view: View;
  readonly link: Link;
};

/** What the counter of a replica has answered. Other replicas may forward it. */
export type ReportMessage = { readonly kind: 'report'; readonly report: Report };

/** Reports of a quorum that voted in one view, ascending by replica. They prove a decision. */
type ProofMessage = { readonly kind: 'proof'; readonly reports: readonly Report[] };

/** Asks for the links of the chain that ends in `head`, from `sequence` down to `above` + 1. */
export type LinkRequest = {
  readonly kind: 'link-request';
  readonly sequence: Sequence;
  readonly head: Digest;
  readonly above: Sequence;
};

/** One link of the answer to a request; and the journal record of a link. */
type LinkMessage = { readonly kind: 'link'; readonly link: Link };

export type Message =
  ProposalMessage | ReportMessage | ProofMessage | LinkRequest | LinkMessage | SharedMessage;

/** A journal record. After a crash `restore` applies them in the order in which they were written. */
export type CoreRecord =
  /** A link whose batches are in the journal, before this replica votes for it or emits its decision. */
  | LinkMessage
  | ProofMessage
  /** This replica's report, before it is sent, if the counter has left or entered a view. */
  | { readonly kind: 'view'; readonly report: Report }
  /** Any other report of this replica. Only in `crash`, where the journal is the counter's storage. */
  | { readonly kind: 'vote'; readonly report: Report }
  | CommonRecord;

export type Input = AnyInput<Message>;
export type Effect = AnyEffect<Message, CoreRecord, Checkpoint>;
