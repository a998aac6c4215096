/**
 * Checks whether a chain is complete here (protocol.md §3). A replica votes only for a complete chain,
 * and so can give it to any replica that needs it. The checks note what is missing, and each tick
 * requests that (`requests.ts`).
 */

import type { CounterVote } from '../../../counter/interface.ts';
import { isSameReference } from '../references.ts';
import { addBatch, assignSequence, findMissing } from '../shared/batch-pool.ts';
import { findReasonToWait } from '../shared/proposing.ts';
import { findSlot, type PooledBatch } from '../shared/state.ts';
import type { Digest, Reference, Sequence } from '../types.ts';
import { findLink } from './links.ts';
import type { HeldLink, Replica } from './state.ts';

/**
 * Undefined if the chain of this vote is complete. Otherwise a sequence at which it is not: the lowest
 * one, unless a link above that is missing.
 */
export function findGap(state: Replica, vote: CounterVote): Sequence | undefined {
  const { decided, lowWatermark, config } = state;
  if (vote.sequence <= decided) return undefined;
  if (vote.sequence > lowWatermark + config.window) return lowWatermark + config.window + 1;
  let gap: Sequence | undefined;
  let { head } = vote;
  for (let { sequence } = vote; sequence > decided; sequence--) {
    const link = requireLink(state, sequence, head);
    if (link === undefined) return sequence;
    if (vote.votedView === state.view) assignBatches(state, link);
    if (link.proposal.content === 'config' && sequence < vote.sequence) gap = sequence + 1;
    if (!isAcceptable(state, link)) gap = sequence;
    head = link.previous;
  }
  const mayFollow = continuesDecisions(state, head) && !isBlockedByConfig(state, decided + 1);
  return mayFollow ? gap : decided + 1;
}

/** Like `findLink`, but a link that is not here will be requested. */
export function requireLink(
  state: Replica,
  sequence: Sequence,
  head: Digest,
): HeldLink | undefined {
  const link = findLink(state, sequence, head);
  if (link === undefined) state.missingLinks.set(head, sequence);
  return link;
}

/** True if this replica may journal the link and vote for it, as far as the link itself goes. */
export function isAcceptable(state: Replica, link: HeldLink): boolean {
  if (link.isJournalled) return true;
  const { proposal } = link;
  const { sequence } = proposal;
  const reason = hasPayload(state, link)
    ? findReasonToWait(state, proposal)
    : 'batches are missing';
  if (reason === undefined) return true;
  state.config.trace?.('proposal not accepted', { reason, view: state.view, sequence });
  return false;
}

/** True if all batches of the link are ready here. Otherwise they will be fetched. */
export function hasPayload(state: Replica, link: HeldLink): boolean {
  if (link.isJournalled || link.missing.length === 0) return true;
  // `onVotable` keeps the list of such a link up to date.
  if (state.linksWithoutPayload.has(link.head)) return false;
  link.missing = findMissing(state, link.proposal.content, link.missing);
  if (link.missing.length === 0) return true;
  state.linksWithoutPayload.set(link.head, link);
  return false;
}

export function onReady(
  state: Replica,
  reference: Reference,
  content: PooledBatch['content'],
): void {
  onVotable(state, reference, content);
  addBatch(state, reference, content, 0);
}

/** Tells the links that wait for a batch that they have it. */
export function onVotable(
  state: Replica,
  reference: Reference,
  content: PooledBatch['content'] | 'any',
): void {
  for (const link of state.linksWithoutPayload.values()) {
    if (content !== 'any' && link.proposal.content !== content) continue;
    link.missing = link.missing.filter((other) => !isSameReference(other, reference));
    if (link.missing.length === 0) state.linksWithoutPayload.delete(link.head);
  }
}

/** Call for a link in the chain of the view: its batches wait for votes, and not for the primary. */
export function assignBatches(state: Replica, link: HeldLink): void {
  // Batches of a link that is not journalled may have arrived since the last call.
  if (link.assignedView === state.view && link.isJournalled) return;
  link.assignedView = state.view;
  assignSequence(state, link.proposal.references, link.proposal.sequence);
}

/**
 * False if a chain with this head at `decided` contradicts the last decision. A checkpoint does not
 * name its head. That is safe, because the counters let no such chain be decided.
 */
export function continuesDecisions({ lastDecision, decided }: Replica, head: Digest): boolean {
  return lastDecision?.proposal.sequence !== decided || lastDecision.head === head;
}

/**
 * True if the sequence before this one has a config that has ended the epoch or may still do so. No
 * complete chain has such a config further down.
 */
export function isBlockedByConfig(state: Replica, sequence: Sequence): boolean {
  if (state.isEpochOver) return true;
  const slot = sequence - 1 > state.assembled ? findSlot(state, sequence - 1) : undefined;
  if (slot === undefined) return false;
  if (slot.decision !== undefined) return slot.decision.content === 'config';
  for (const { assignedView, proposal } of slot.links)
    if (assignedView === state.view && proposal.content === 'config') return true;
  return false;
}
