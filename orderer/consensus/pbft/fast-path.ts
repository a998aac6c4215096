/**
 * The fast path (protocol.md §3). If all n replicas vote PREPARE for one proposal, it is decided
 * without COMMITs, after one durable write instead of two. Safety rests on `decideFast` here, and on
 * rule B in `view-start.ts`, which carries such a decision into later views. Without the fast path, a lone
 * transaction in the default network takes 1.3 times as long.
 *
 * The rest of this file says when a replica sends its COMMIT, and affects only speed. A COMMIT that
 * is sent at once costs the second write. One that is held costs time if the last PREPARE is late.
 *
 * A replica holds its COMMIT only while it expects all PREPAREs. It does so if the fast path won the last race of
 * this view, and since then no hold ran out, no sequence was decided by COMMITs, and no replica was disconnected. So
 * a replica that fails costs only one hold.
 */

import { findSlot, isViewActive } from '../shared/state.ts';
import type { Sequence } from '../types.ts';
import type { Vote } from './message.ts';
import type { Replica, Slot } from './state.ts';

/** A hold runs out in its second tick: the first may follow at once. */
const holdTicksMax = 2;
/**
 * No COMMIT is held at multiples of this sequence. Both paths race, which reveals a slow replica. A race
 * costs each replica a second write, so it is rare.
 */
const raceInterval = 64;

/**
 * The count of late ticks falls by one in each interval of this length, so a hold may last half a tick
 * on average. On a busy machine, holds of correct replicas last a fifth of a tick, and must not start
 * a pause.
 */
const decayInterval = 2;
/** From this number of late ticks on, each starts a pause of 2^lateTicks sequences without holds. */
const lateTicksToPause = 4;
/** Longer pauses would outlast the burst of load that caused them by thousands of sequences. */
const lateTicksMax = 7;

/** Decides if the number of `prepares` that equal this replica's own is n. True if it did. */
export function decideFast(state: Replica, slot: Slot, own: Vote, prepares: number): boolean {
  const { config, fastPath } = state;
  if (config.fastPath !== true || prepares < config.n || slot.decided !== undefined) return false;
  slot.decided = own.digest;
  fastPath.decisions++;
  // A decision that was waited for does not show which path is faster.
  if (slot.heldAt === undefined) fastPath.isFaster = true;
  if (slot.sequence > fastPath.pausedTo && slot.sequence % decayInterval === 0)
    fastPath.lateTicks = Math.max(0, fastPath.lateTicks - 1);
  return true;
}

/**
 * True if this replica sends no COMMIT for the present, although it has a quorum of `prepares`. The
 * first rule that applies counts.
 */
export function withholdsCommit(state: Replica, slot: Slot, prepares: number): boolean {
  if (state.config.fastPath !== true) return false;
  // Another replica lacks a PREPARE and needs a quorum of COMMITs, even if this one has decided.
  if (isAskedToCommit(state, slot)) return false;
  if (prepares === state.config.n) return true;
  if (!expectsAllPrepares(state, slot)) return false;
  slot.heldAt ??= state.ticks;
  return true;
}

function isAskedToCommit({ view }: Replica, { sequence, board, isCommitWanted }: Slot): boolean {
  for (const vote of board.commits)
    if (vote?.sequence === sequence && vote.view === view) return true;
  return isCommitWanted;
}

function expectsAllPrepares({ fastPath, ticks }: Replica, slot: Slot): boolean {
  const { sequence, heldAt = ticks } = slot;
  return (
    fastPath.isFaster &&
    ticks - heldAt < holdTicksMax &&
    sequence > fastPath.pausedTo &&
    sequence % raceInterval !== 0 &&
    slot.decided === undefined &&
    // Null requests and configs are rare, and come when a replica lags or is about to leave.
    slot.proposals.get(slot.accepted ?? '')?.content === 'batches'
  );
}

/**
 * Call once per tick. Returns the sequences with a held COMMIT: advance them.
 *
 * A Byzantine replica can be prompt in every race and late in every hold. The core has no finer
 * clock than ticks, but the longer holds last, the more ticks fall into them. Such late ticks stop
 * the holds for a growing number of sequences.
 */
export function watchHolds(state: Replica): Sequence[] {
  const { fastPath, ticks } = state;
  const held: Sequence[] = [];
  for (const peer of state.peers) if (!peer.connected) fastPath.isFaster = false;
  for (let sequence = state.decided + 1; sequence <= state.accepted; sequence++) {
    const slot = findSlot(state, sequence);
    if (slot?.heldAt === undefined || !isStillHeld(state, slot)) continue;
    held.push(sequence);
    if (ticks - slot.heldAt >= holdTicksMax) fastPath.isFaster = false;
    fastPath.lateTicks = Math.min(fastPath.lateTicks + 1, lateTicksMax);
    if (fastPath.lateTicks >= lateTicksToPause)
      fastPath.pausedTo = sequence + 2 ** fastPath.lateTicks;
  }
  return held;
}

function isStillHeld(state: Replica, slot: Slot): boolean {
  const isVoting = isViewActive(state) && slot.acceptedView === state.view;
  return isVoting && slot.decided === undefined && slot.prepared?.view !== state.view;
}
