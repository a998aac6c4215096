/** The journal records of PBFT, and the inputs and effects of `step` with its messages and records. */

import type { Effect as AnyEffect, CommonRecord } from '../effect.ts';
import type { Input as AnyInput } from '../input.ts';
import type { Proposal, Sequence } from '../types.ts';
import type { Entry, Message, PrePrepare, SignedMessage } from './message.ts';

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
