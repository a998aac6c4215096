/**
 * The commit phase (protocol.md §3.7). After a quorum of PREPAREs a replica votes COMMIT, unless
 * `fast-path.ts` withholds that. A quorum of COMMITs decides the sequence, and so do f+1 equal
 * `decided` messages. Decisions are emitted in sequence, without gaps.
 */

import { assert } from '../shared/invariants.ts';
import { recordDecision } from '../shared/progress.ts';
import { reasons } from '../shared/proposing.ts';
import { agreedValue } from '../shared/quorum.ts';
import { isNonVoting } from '../shared/rollback-check.ts';
import { findSlot } from '../shared/state.ts';
import type { Digest, ReplicaId, View } from '../types.ts';
import { agreedDigest, votedDigest } from './board.ts';
import { withholdsCommit } from './fast-path.ts';
import type { Decided, Effect, Vote } from './message.ts';
import { isPayloadReady } from './payload.ts';
import { isBlockedByConfig, keepProposal } from './pre-prepare.ts';
import { getOrCreateSlot } from './slot.ts';
import type { Replica, Slot } from './state.ts';

/**
 * Sets `prepared` (PBFT's P), and removes entries of other digests with lower views from `prePrepared` (Q),
 * which keeps that bounded (protocol.md §8). A restart applies its journal records with this, too.
 */
export function recordPrepared(slot: Slot, view: View, digest: Digest): void {
  const { sequence, prepared: previous } = slot;
  assert(previous === undefined || previous.view <= view, 'the view of P only rises');
  slot.prepared = { sequence, digest, view };
  slot.prePrepared = slot.prePrepared.filter(
    (entry) => entry.digest === digest || entry.view >= view,
  );
}

/** Votes COMMIT, once. Call when a quorum of `prepares` equals this replica's own PREPARE. */
export function commit(
  state: Replica,
  slot: Slot,
  { view, sequence, digest }: Vote,
  prepares: number,
  out: Effect[],
): void {
  const { self } = state.config;
  const { commits } = slot.board;
  if (votedDigest(commits[self], view, sequence) !== undefined || isNonVoting(state)) return;
  // Others may report a decision of a later view, of which this replica knows nothing else.
  if ((slot.decided ?? digest) !== digest) return;
  if (withholdsCommit(state, slot, prepares)) return;
  assert(view === state.requestedView, 'a replica does not commit in a view that it has left');
  assert(slot.accepted === digest, 'a replica commits only the proposal it accepted');
  recordPrepared(slot, view, digest);
  out.push({ kind: 'persist', record: { kind: 'prepared', view, sequence, digest } });
  const vote = { kind: 'commit', view, sequence, digest } as const;
  commits[self] = vote;
  out.push({ kind: 'multicast', message: vote });
}

/** Decides on a quorum of COMMITs. */
export function decide(state: Replica, slot: Slot): void {
  if (slot.decided !== undefined) return;
  slot.decided = agreedDigest(slot.board.commits, state.view, slot.sequence, state.quorum);
  if (slot.decided !== undefined) state.fastPath.isFaster = false;
}

/** f+1 equal `decided` messages decide a sequence in every view, but only within the window. */
export function onDecided(state: Replica, from: ReplicaId, { sequence, digest }: Decided): void {
  const { config, weakQuorum } = state;
  const slot = getOrCreateSlot(state, sequence);
  if (slot === undefined) {
    const reason = 'its sequence is outside the window';
    config.trace?.('decided message ignored', { reason, replica: from, sequence });
    return;
  }
  const { reportedDecisions } = slot;
  reportedDecisions[from] ??= digest;
  const reported = agreedValue(reportedDecisions, weakQuorum);
  slot.decided ??= reported;
}

/** Emits the decisions that follow the last one without a gap. */
export function emitDecisions(state: Replica, out: Effect[]): void {
  // A state transfer replaces the state that the next block would build on.
  while (state.transferTarget === 0) {
    const slot = findSlot(state, state.decided + 1);
    if (slot?.decided === undefined || !emitDecision(state, slot, slot.decided, out)) return;
  }
}

/** Returns false if the decision has to wait: for its proposal, its payload, a config, or after a start. */
function emitDecision(state: Replica, slot: Slot, digest: Digest, out: Effect[]): boolean {
  const { sequence } = slot;
  const proposal = keepProposal(state, slot, digest);
  const isReady = proposal !== undefined && isPayloadReady(state, slot, digest, proposal);
  if (!isReady || isBlockedByConfig(state, sequence)) {
    state.blockedSequences.add(sequence);
    let reason: string = reasons.config;
    if (!isReady) reason = proposal === undefined ? reasons.noProposal : 'batches are missing';
    state.config.trace?.('decision not applied', {
      reason,
      sequence,
      batches: slot.missing.length,
    });
    return false;
  }
  const isRecorded = sequence <= Math.max(state.lastVoted, state.lastLearned);
  // While it is unknown whether this replica is an old copy, a record would hide that. Without a record,
  // the next start would find the signed block and take the journal for an old copy. So the decision waits.
  if (!isRecorded && state.isAwaitingPeerHistory) return false;
  recordDecision(state, slot, proposal);
  const isInJournal = slot.learned !== undefined || slot.prePrepared[0]?.digest === digest;
  if (!isInJournal && !state.recovering) {
    slot.learned = proposal;
    state.lastLearned = Math.max(state.lastLearned, sequence);
    out.push({ kind: 'persist', record: { kind: 'learned', sequence, proposal } });
  }
  out.push({ kind: 'decide', sequence, digest, proposal });
  return true;
}
