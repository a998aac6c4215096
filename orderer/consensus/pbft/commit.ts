/**
 * The commit phase (protocol.md §3.7). After a quorum of PREPAREs a replica votes COMMIT. A quorum
 * of COMMITs decides the sequence, and so do f+1 equal `decided` messages. Decisions are emitted in
 * sequence, without gaps.
 */

import type { Digest, ReplicaId, View } from '../types.ts';
import { isPayloadReady } from './batch-pool.ts';
import type { Effect } from './effect.ts';
import { withholdsCommit } from './fast-path.ts';
import { assert } from './invariants.ts';
import type { Decided, Prepare } from './message.ts';
import { findProposal, isBlockedByConfig, reasons } from './pre-prepare.ts';
import { countPrepares, votedDigest } from './prepare.ts';
import { agreedValue } from './quorum.ts';
import { isNonVoting } from './rollback-check.ts';
import { boardOf, getOrCreateSlot } from './slot.ts';
import { isViewActive, type Replica, type Slot } from './state.ts';
import { countVoteRound } from './vote-round.ts';

/**
 * Sets P, and removes entries of other digests with lower views from Q, which keeps Q bounded
 * (protocol.md §8). A restart applies its journal records with this, too.
 */
export function recordPrepared(slot: Slot, view: View, digest: Digest): void {
  const { sequence, prepared: previous } = slot;
  assert(previous === undefined || previous.view <= view, 'the view of P only rises');
  slot.prepared = { sequence, digest, view };
  slot.prePrepared = slot.prePrepared.filter(
    (entry) => entry.digest === digest || entry.view >= view,
  );
}

/** Votes COMMIT when a quorum, this replica included, has prepared the accepted proposal. */
export function commit(state: Replica, slot: Slot, out: Effect[]): void {
  const { view, config, quorum } = state;
  const { sequence } = slot;
  if (!isViewActive(state) || isNonVoting(state)) return;
  const { prepares, commits } = boardOf(state, sequence);
  const digest = votedDigest(prepares[config.self], view, sequence);
  if (digest === undefined || votedDigest(commits[config.self], view, sequence) !== undefined)
    return;
  const prepared = countPrepares(state, prepares[config.self] as Prepare);
  if (prepared < quorum || withholdsCommit(state, slot, prepared)) return;
  assert(slot.accepted === digest, 'a replica commits only the proposal it accepted');
  assert(
    (slot.decided ?? digest) === digest,
    'a replica commits nothing that differs from a decision',
  );
  recordPrepared(slot, view, digest);
  out.push({ kind: 'persist', record: { kind: 'prepared', view, sequence, digest } });
  const vote = { kind: 'commit', view, sequence, digest } as const;
  commits[config.self] = vote;
  slot.committedAt = state.elapsedTicks;
  out.push({ kind: 'multicast', message: vote });
}

/** A `decided` message counts in every view, but only within the window. */
export function onDecided(state: Replica, from: ReplicaId, { sequence, digest }: Decided): void {
  const slot = getOrCreateSlot(state, sequence);
  if (slot !== undefined) slot.reportedDecisions[from] ??= digest;
  else {
    const reason = 'its sequence is outside the window';
    state.config.trace?.('decided message ignored', { reason, replica: from, sequence });
  }
}

/** Decides on a quorum of COMMITs of the active view, or on f+1 `decided` messages. */
export function decide(state: Replica, slot: Slot): void {
  if (slot.decided !== undefined && slot.committedAt === 0) return;
  const { config, view, quorum, weakQuorum } = state;
  const { sequence, reportedDecisions } = slot;
  const { commits } = boardOf(state, sequence);
  if (isViewActive(state)) {
    const committed = agreedValue(config.n, quorum, (replica) =>
      votedDigest(commits[replica], view, sequence),
    );
    if (committed !== undefined) {
      if (slot.decided === undefined) state.fastPath.isFaster = false;
      slot.decided ??= committed;
      measureRound(state, slot);
    }
  }
  const reported = agreedValue(config.n, weakQuorum, (replica) => reportedDecisions[replica]);
  slot.decided ??= reported;
  assert((reported ?? slot.decided) === slot.decided, 'f+1 replicas report the same decision');
}

/** Call at a quorum of COMMITs, also after a fast decision. */
function measureRound({ timers, elapsedTicks }: Replica, slot: Slot): void {
  if (slot.committedAt === 0) return;
  countVoteRound(timers, elapsedTicks - slot.committedAt);
  slot.committedAt = 0;
}

/** Emits the decisions that follow the last one without a gap. */
export function emitDecisions(state: Replica, out: Effect[]): void {
  while (emitNextDecision(state, out));
}

/** Emits the next decision if it is known and its payload is here. Returns false if not. */
function emitNextDecision(state: Replica, out: Effect[]): boolean {
  // A state transfer replaces the state that the next block would build on.
  if (state.transferTarget > 0) return false;
  const sequence = state.decided + 1;
  const slot = getOrCreateSlot(state, sequence);
  const digest = slot?.decided as Digest;
  if (slot?.decided === undefined) return false;
  const proposal = findProposal(state, slot, digest);
  const isReady = proposal !== undefined && isPayloadReady(state, slot, digest, proposal);
  if (!isReady || isBlockedByConfig(state, sequence)) {
    state.blockedSequences.add(sequence);
    let reason: string = reasons.config;
    if (!isReady) reason = proposal === undefined ? reasons.noProposal : 'batches are missing';
    state.config.trace?.('decision not applied', { reason, sequence, batches: slot.missing.size });
    return false;
  }
  assert(proposal.sequence === sequence, 'a decided proposal is for its own sequence');
  assert(state.transferTarget === 0, 'no decision is emitted during a state transfer');
  state.decided = sequence;
  state.accepted = Math.max(state.accepted, sequence);
  state.agreedTime = Math.max(state.agreedTime, proposal.time);
  slot.payloadBytes = proposal.references.reduce((sum, { bytes }) => sum + bytes, 0);
  state.uncertifiedBytes += slot.payloadBytes;
  state.timers.missingPayload = 0;
  state.timers.behindCheckpoint = 0;
  const isRecorded = sequence <= Math.max(state.lastVoted, state.lastLearned);
  // While it is unknown whether this replica is an old copy, the record would hide that.
  if (!isRecorded && !isNonVoting(state)) {
    state.lastLearned = sequence;
    out.push({ kind: 'persist', record: { kind: 'learned', sequence } });
  }
  out.push({ kind: 'decide', sequence, digest, proposal });
  return true;
}
