/**
 * Requests the proposals, batches and view-changes that this replica lacks, and answers such requests of others.
 *
 * A missing message is usually on its way already. So it is first requested in the next tick, and then once in each
 * status interval. Missing batches are reported at once to the payload stage, which decides how long to wait for them.
 */

import { findSlot, primaryOf } from '../shared/state.ts';
import type { Digest, ReplicaId, Sequence } from '../types.ts';
import { advance } from './advance.ts';
import { votedDigest } from './board.ts';
import type { Effect, ProposalRequest, ProposalResponse, ViewChangeRequest } from './message.ts';
import { findViewChange } from './new-view.ts';
import { findProposal, settledDigest } from './pre-prepare.ts';
import { getOrCreateSlot } from './slot.ts';
import type { Replica, Slot } from './state.ts';

const tooManyRequests = 'too many requests in this status interval';

/**
 * Call once per tick. Requests what the waiting sequences and new-views lack, and renews the peers' budgets for
 * requests.
 */
export function requestMissing(state: Replica, out: Effect[]): void {
  const sequences = [...state.blockedSequences];
  state.blockedSequences.clear();
  for (const sequence of sequences) {
    advance(state, sequence, out);
    const slot = getOrCreateSlot(state, sequence);
    if (slot !== undefined && state.blockedSequences.has(sequence))
      requestMissingFor(state, slot, out);
  }
  requestViewChanges(state, out);
  if (state.ticks % state.config.statusTicks !== 0) return;
  for (const peer of state.peers) {
    peer.viewChangesSent = 0;
    peer.proposalsSent = 0;
  }
}

/**
 * A new-view names view-changes by their digests. This requests the missing ones from a replica that has sent the
 * new-view. Only one such replica is asked in a tick, and they take turns. Asking all at once would bring n² long
 * answers.
 */
function requestViewChanges(state: Replica, out: Effect[]): void {
  const { newViews, viewChangeRequestAt, ticks, config } = state;
  let to: ReplicaId | undefined;
  let earliest = ticks + 1;
  for (let sender = 0; sender < config.n; sender++) {
    const dueAt = viewChangeRequestAt[sender]!;
    if ((newViews[sender]?.view ?? -1) < state.requestedView || dueAt >= earliest) continue;
    to = sender;
    earliest = dueAt;
  }
  if (to === undefined) return;
  viewChangeRequestAt[to] = ticks + config.statusTicks;
  for (const { replica, digest } of newViews[to]!.viewChanges) {
    if (findViewChange(state, replica, digest) === undefined)
      out.push({ kind: 'send', to, message: { kind: 'view-change-request', replica, digest } });
  }
}

/** Call when a pre-prepare has arrived. Requests its missing batches without waiting for a tick. */
export function requestPayload(state: Replica, sequence: Sequence, out: Effect[]): void {
  const slot = findSlot(state, sequence);
  if (slot !== undefined && slot.missing.length > 0) requestMissingFor(state, slot, out);
}

/**
 * Requests the proposal of this sequence if it is missing, and otherwise its missing batches. The same request is
 * repeated only after a status interval.
 */
function requestMissingFor(state: Replica, slot: Slot, out: Effect[]): void {
  const { sequence, requested } = slot;
  const settled = slot.decided ?? settledDigest(state, slot);
  const digest = settled ?? slot.accepted;
  if (digest === undefined) return;
  const part = findProposal(state, slot, digest) === undefined ? 'proposal' : 'payload';
  if (part === 'payload' && slot.missing.length === 0) return;
  const isRepetition = requested?.digest === digest && requested.part === part;
  if (isRepetition && state.ticks - requested.at < state.config.statusTicks) return;
  slot.requested = { digest, part, at: state.ticks };
  const voters = findVoters(state, slot, digest);
  if (part === 'proposal') {
    const message = { kind: 'proposal-request', sequence, digest } as const;
    for (const to of voters) out.push({ kind: 'send', to, message });
  } else {
    const areVoted = settled !== undefined && slot.missingFor === settled;
    out.push({ kind: 'fetch', references: slot.missing, voters, areVoted });
  }
}

/** The primary, and all replicas whose messages show that they have voted for this proposal or decided it. */
function findVoters(state: Replica, slot: Slot, digest: Digest): ReplicaId[] {
  const { sequence, board, reportedDecisions } = slot;
  const { n, self } = state.config;
  const voters: ReplicaId[] = [];
  for (let replica = 0; replica < n; replica++) {
    const isVoter =
      votedDigest(board.prepares[replica], state.view, sequence) === digest ||
      reportedDecisions[replica] === digest ||
      replica === primaryOf(state, state.view) ||
      state.evidence.some(
        ({ from, prePrepared }) =>
          from === replica && prePrepared.some((entry) => entry.digest === digest),
      );
    if (isVoter && replica !== self) voters.push(replica);
  }
  return voters;
}

/**
 * Sends a requested proposal. A peer that catches up asks for ever higher sequences, and is served without a limit.
 * Any other request may be a repetition, so only `checkpointInterval` of those are answered in a status interval.
 */
export function onProposalRequest(
  state: Replica,
  from: ReplicaId,
  { sequence, digest }: ProposalRequest,
  out: Effect[],
): void {
  const peer = state.peers[from]!;
  const slot = findSlot(state, sequence);
  const proposal = slot && findProposal(state, slot, digest);
  const isRepetition = sequence <= peer.proposalsSentTo;
  if (
    proposal === undefined ||
    (isRepetition && peer.proposalsSent >= state.config.checkpointInterval)
  ) {
    const reason = proposal === undefined ? 'the proposal is not here' : tooManyRequests;
    state.config.trace?.('proposal request ignored', { reason, replica: from, sequence });
    return;
  }
  if (isRepetition) peer.proposalsSent++;
  else peer.proposalsSentTo = sequence;
  out.push({ kind: 'send', to: from, message: { kind: 'proposal-response', proposal, digest } });
}

/** Keeps the proposal only if this replica already knows its digest from a decision, a new-view or f+1 votes. */
export function onProposalResponse(state: Replica, { proposal, digest }: ProposalResponse): void {
  const { sequence } = proposal;
  const slot = getOrCreateSlot(state, sequence);
  if (slot !== undefined && (digest === slot.decided || digest === settledDigest(state, slot))) {
    slot.proposals.set(digest, proposal);
    return;
  }
  const reason = slot === undefined ? 'its sequence is outside the window' : 'it is not settled';
  state.config.trace?.('proposal response ignored', { reason, sequence });
}

/**
 * Sends a requested view-change. The answer is far longer than the request, so a peer gets at most n in a status
 * interval. That suffices, because a new-view names no more.
 */
export function onViewChangeRequest(
  state: Replica,
  from: ReplicaId,
  { replica, digest }: ViewChangeRequest,
  out: Effect[],
): void {
  const peer = state.peers[from]!;
  const message = findViewChange(state, replica, digest);
  if (message === undefined || peer.viewChangesSent >= state.config.n) {
    const reason = message === undefined ? 'the view-change is not here' : tooManyRequests;
    state.config.trace?.('view-change request ignored', { reason, replica: from });
    return;
  }
  peer.viewChangesSent++;
  out.push({ kind: 'send', to: from, message });
}
