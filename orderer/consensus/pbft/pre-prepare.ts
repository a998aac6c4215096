/**
 * The pre-prepare phase (protocol.md §3.5–6). The primary proposes references for the next free
 * sequence. A replica accepts one proposal per view and sequence, and votes for it in `prepare.ts`.
 * A pre-prepare is not a vote.
 *
 * A primary waits up to the pace interval for more batches, unless nothing is in flight and few
 * envelopes wait. One sequence costs as much as hundreds of envelopes: proposing at every
 * opportunity made three times as many sequences, and cost an eighth of the throughput. The wait
 * adds up to 30 ms of latency under load. Small proposals wait only for the clients of the last
 * decision, and only for milliseconds; `admission/gathering.ts` has the reasons and the timer.
 */

import {
  assignSequence,
  countFreeEnvelopes,
  fitsInBlock,
  hasFreeBatches,
  selectBatches,
} from '../shared/batch-pool.ts';
import { assert } from '../shared/invariants.ts';
import { nthHighest } from '../shared/quorum.ts';
import { nonVotingReason } from '../shared/rollback-check.ts';
import type { Digest, Proposal, Reference, ReplicaId, Sequence } from '../types.ts';
import { agreedDigest } from './board.ts';
import type { CoreConfig } from './config.ts';
import type { Effect } from './effect.ts';
import type { PrePrepare } from './message.ts';
import { boardOf, findSlot, inactiveReason, isInWindow } from './slot.ts';
import { isViewActive, primaryOf, type Replica, type Slot } from './state.ts';

/** Texts for the debug log. */
export const reasons = {
  noRoom: 'too much decided payload is not certified',
  noProposal: 'only its digest is known',
  config: 'the config may change before it',
} as const;

/** Maximum lead of a proposal's time over the local clock, ms. */
const clockAheadMsMax = 2000;

export function nullProposal(sequence: Sequence): Proposal {
  return { content: 'null', sequence, time: 0, references: [] };
}

function isWellFormed(config: CoreConfig, { content, time, references }: Proposal): boolean {
  if (content === 'null') return references.length === 0 && time === 0;
  let envelopes = 0;
  let bytes = 0;
  for (const reference of references) {
    envelopes += reference.count;
    bytes += reference.bytes;
  }
  return (
    (content === 'batches' || references.length === 1) &&
    references.length > 0 &&
    fitsInBlock(config, references.length, envelopes, bytes)
  );
}

export function onPrePrepare(
  state: Replica,
  from: ReplicaId,
  message: PrePrepare,
  out: Effect[],
): void {
  const { view, proposal, digest } = message;
  const { sequence } = proposal;
  const { trace } = state.config;
  if (from !== primaryOf(state, view) || !isWellFormed(state.config, proposal)) {
    const fault = { code: 'bad-pre-prepare', replica: from, view, sequence };
    out.push({ kind: 'report', fault });
    return;
  }
  const { prePrepares } = boardOf(state, sequence);
  const previous = prePrepares[from];
  if (previous !== undefined && previous.proposal.sequence === sequence && previous.view === view) {
    if (previous.digest !== digest) {
      const fault = { code: 'equivocation', replica: from, view, sequence };
      out.push({ kind: 'report', fault });
    } else trace?.('proposal not accepted', { reason: 'duplicate', replica: from, view, sequence });
    return;
  }
  const isNewer =
    previous === undefined ||
    sequence > previous.proposal.sequence ||
    (sequence === previous.proposal.sequence && view > previous.view);
  if (isNewer) prePrepares[from] = message;
  if (trace === undefined) return;
  const reason = isNewer ? inactiveReason(state, view, sequence) : 'a later one is known';
  if (reason !== undefined)
    trace('proposal not accepted', { reason, replica: from, view, sequence });
}

/**
 * False if too many payload bytes are decided and not certified. Then only the lowest undecided
 * sequence proceeds.
 */
function hasRoom(state: Replica): boolean {
  return state.uncertifiedBytes < state.config.uncertifiedBytesMax;
}

/**
 * The digest that is settled for a sequence in this view, whatever the primary proposes: chosen by
 * the new-view, or prepared by f+1 replicas, of which at least one is correct.
 */
export function settledDigest(state: Replica, { sequence, board }: Slot): Digest | undefined {
  if (sequence <= state.chosenAbove) return undefined;
  if (sequence <= state.chosenTo) {
    return state.newView?.choices[sequence - state.chosenAbove - 1]?.digest;
  }
  return agreedDigest(board.prepares, state.view, sequence, state.weakQuorum);
}

/**
 * The digest that the primary proposes, if it is acceptable and the new-view has not chosen one.
 */
function proposedDigest(state: Replica, slot: Slot): Digest | undefined {
  const { sequence } = slot;
  const prePrepare = slot.board.prePrepares[primaryOf(state, state.view)];
  if (prePrepare?.view !== state.view || prePrepare.proposal.sequence !== sequence)
    return undefined;
  if (sequence <= state.chosenTo) return undefined;
  // Another digest that we journalled may be prepared elsewhere: only f+1 PREPAREs override it.
  const isFresh = slot.prePrepared.every(({ digest }) => digest === prePrepare.digest);
  const isTimely =
    prePrepare.proposal.time <= Math.max(state.clock + clockAheadMsMax, state.agreedTime);
  const canAccept = hasRoom(state) || sequence === state.decided + 1;
  if (isFresh && isTimely && canAccept) return prePrepare.digest;
  state.blockedSequences.add(sequence);
  let reason = 'this replica voted for another proposal';
  if (isFresh) reason = isTimely ? reasons.noRoom : 'its time is ahead of our clock';
  state.config.trace?.('proposal not accepted', { reason, view: state.view, sequence });
  return undefined;
}

/** The proposal with this digest, if it is here. */
export function findProposal(state: Replica, slot: Slot, digest: Digest): Proposal | undefined {
  const existing = slot.proposals.get(digest);
  if (existing !== undefined) return existing;
  let proposal: Proposal | undefined;
  for (const message of slot.board.prePrepares)
    if (message?.digest === digest) proposal = message.proposal;
  if (proposal === undefined) {
    const nullRequest = nullProposal(slot.sequence);
    if (state.config.digests.proposal(nullRequest) === digest) proposal = nullRequest;
  }
  if (proposal !== undefined) slot.proposals.set(digest, proposal);
  return proposal;
}

/**
 * True if a config below this sequence has ended the epoch or may still do so. The sequence then
 * has to wait (protocol.md §11).
 */
export function isBlockedByConfig(state: Replica, sequence: Sequence): boolean {
  if (state.isEpochOver && sequence > state.decided) return true;
  for (let below = state.assembled + 1; below < sequence; below++) {
    if (currentProposal(state, below)?.content === 'config') return true;
  }
  return false;
}

/**
 * The proposal that was decided, or else accepted in this view, or else proposed by its primary.
 */
function currentProposal(state: Replica, sequence: Sequence): Proposal | undefined {
  const { view } = state;
  const slot = findSlot(state, sequence);
  const digest = slot?.decided ?? (slot?.acceptedView === view ? slot.accepted : undefined);
  if (digest !== undefined) return slot?.proposals.get(digest);
  const prePrepare = boardOf(state, sequence).prePrepares[primaryOf(state, view)];
  return prePrepare?.view === view && prePrepare.proposal.sequence === sequence
    ? prePrepare.proposal
    : undefined;
}

/** Accepts a proposal for a sequence that has none in this view. */
export function accept(state: Replica, slot: Slot): void {
  const { view, config } = state;
  const { sequence } = slot;
  const digest = settledDigest(state, slot) ?? proposedDigest(state, slot);
  if (digest === undefined) return;
  if (slot.decided !== undefined && slot.decided !== digest) {
    const reason = 'another proposal was decided';
    config.trace?.('proposal not accepted', { reason, view, sequence });
    return;
  }
  const proposal = findProposal(state, slot, digest);
  if (proposal === undefined || isBlockedByConfig(state, sequence)) {
    state.blockedSequences.add(sequence);
    const reason = proposal === undefined ? reasons.noProposal : reasons.config;
    config.trace?.('proposal not accepted', { reason, view, sequence });
    return;
  }
  assert(slot.acceptedView < state.view, 'one proposal is accepted per view and sequence');
  assert(proposal.sequence === slot.sequence, 'an accepted proposal is for its own sequence');
  slot.accepted = digest;
  slot.acceptedView = state.view;
  slot.heldAt = undefined;
  slot.committedAt = 0;
  state.accepted = Math.max(state.accepted, slot.sequence);
  state.agreedTime = Math.max(state.agreedTime, proposal.time);
  if (slot.sequence > state.assembled) assignSequence(state, proposal.references, slot.sequence);
}

/**
 * The maximum of the agreed time and the (f+1)-th lowest clock. It is within the range of the
 * clocks of correct replicas, even if our own clock is wrong and f others are Byzantine
 * (protocol.md §10).
 */
function proposalTime({ agreedTime, clock, peers, weakQuorum }: Replica): number {
  const clocks = peers.map(({ clockOffset }) => clock + clockOffset);
  return Math.max(agreedTime, nthHighest(clocks, clocks.length - weakQuorum + 1));
}

/**
 * Maximum size of a proposal that does not wait for more batches. A sequence costs as much as
 * hundreds of envelopes, so larger ones wait until they are full or the pace interval is over. An
 * orderer serves fewer single requests than this in a pace interval, so it does not slow them.
 */
const smallProposalEnvelopesMax = 999;

function countEnvelopes(references: readonly Reference[]): number {
  let envelopes = 0;
  for (const { count } of references) envelopes += count;
  return envelopes;
}

/** Call at each decision: its clients are about to be answered, and may submit again. */
export function awaitReturningClients(state: Replica, { references }: Proposal): void {
  const { config, view } = state;
  if (config.isGathering === true && primaryOf(state, view) === config.self)
    state.awaitedEnvelopes = countEnvelopes(references) + countFreeEnvelopes(state);
}

function nextProposal(state: Replica, sequence: Sequence): Proposal | undefined {
  const { config, pool } = state;
  const { content, references, isFull } = selectBatches(state);
  if (references.length === 0) {
    return sequence <= state.nullRequestsTo ? nullProposal(sequence) : undefined;
  }
  const isDue = isFull || state.elapsedTicks - state.proposedAt >= config.paceTicks;
  const isIdle = sequence === state.decided + 1;
  const envelopes = countEnvelopes(references);
  const isComplete = envelopes >= state.awaitedEnvelopes && envelopes <= smallProposalEnvelopesMax;
  if (!isDue && !(isIdle && isComplete)) {
    const reason = 'more batches may follow';
    config.trace?.('batches not proposed', { reason, view: state.view, sequence });
    return undefined;
  }
  pool.nextOrigin = (pool.nextOrigin + 1) % config.n;
  return { content, sequence, time: proposalTime(state), references };
}

/** Why this primary may not propose the sequence now; undefined if it may. */
function findObstacle(state: Replica, sequence: Sequence): string | undefined {
  const { view, decided, config } = state;
  const nonVoting = nonVotingReason(state);
  if (nonVoting !== undefined) return nonVoting;
  if (view === state.restoredView) return 'proposals before the restart may be forgotten';
  if (state.transferTarget > 0) return 'a state transfer is running';
  if (!isInWindow(state, sequence)) return 'the window is full';
  if (sequence - decided > config.depth) return 'enough sequences are in flight';
  if (!hasRoom(state)) return reasons.noRoom;
  return isBlockedByConfig(state, sequence) ? reasons.config : undefined;
}

/**
 * Proposes the next sequence if this replica is the primary and a proposal is due: when it is full,
 * when the pace interval is over, or when nothing is in flight and a small proposal is complete.
 * After a restart it proposes nothing in the view that the journal names: proposals that it sent
 * there may be missing in the journal.
 */
export function propose(state: Replica): PrePrepare | undefined {
  const { config, view } = state;
  if (primaryOf(state, view) !== config.self || !isViewActive(state)) return undefined;
  const sequence = Math.max(state.proposed, state.chosenTo, state.decided) + 1;
  if (sequence > state.nullRequestsTo && !hasFreeBatches(state)) return undefined;
  const obstacle = findObstacle(state, sequence);
  if (obstacle !== undefined) {
    config.trace?.('batches not proposed', { reason: obstacle, view, sequence });
    return undefined;
  }
  const proposal = nextProposal(state, sequence);
  if (proposal === undefined) return undefined;
  assert(sequence > state.chosenTo, 'a primary proposes only above the choices of the new-view');
  state.proposed = sequence;
  state.proposedAt = state.elapsedTicks;
  const digest = config.digests.proposal(proposal);
  const message = { kind: 'pre-prepare', view, proposal, digest } as const;
  boardOf(state, sequence).prePrepares[config.self] = message;
  return message;
}
