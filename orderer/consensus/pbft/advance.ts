/**
 * Moves a sequence through its phases (accept, prepare, commit, decide) as far as the state allows.
 * Message handlers only record what they received and then call this, so the order in which
 * messages arrive does not matter.
 */

import { findSlot, isViewActive } from '../shared/state.ts';
import type { ReplicaId, Sequence } from '../types.ts';
import { countEqualVotes, recordVote } from './board.ts';
import { commit, decide, emitDecisions } from './commit.ts';
import { decideFast } from './fast-path.ts';
import type { Effect, Vote } from './message.ts';
import { accept } from './pre-prepare.ts';
import { prepare } from './prepare.ts';
import { boardOf, getOrCreateSlot, isKnownSequence } from './slot.ts';
import type { Replica, Slot } from './state.ts';

export function onVote(state: Replica, from: ReplicaId, vote: Vote, out: Effect[]): void {
  const board = boardOf(state, vote.sequence);
  recordVote(state, board, from, vote, out);
  if (vote.kind === 'prepare') {
    // f+1 PREPAREs replace a proposal. Once there is one, fewer than a quorum complete nothing.
    const isAccepted = findSlot(state, vote.sequence)?.acceptedView === vote.view;
    const needed = isAccepted ? state.quorum : state.weakQuorum;
    if (countEqualVotes(board.prepares, vote) < needed) return;
  }
  advance(state, vote.sequence, out);
}

export function advance(state: Replica, sequence: Sequence, out: Effect[]): void {
  let slot = getOrCreateSlot(state, sequence);
  while (slot !== undefined) {
    const { decided } = state;
    if (isViewActive(state)) runPhases(state, slot, out);
    emitDecisions(state, out);
    // After a decision, the next sequence is the lowest undecided one. That one may proceed even if too much
    // decided payload lacks its certificate (`hasRoom`), so it is tried again.
    slot = state.decided > decided ? findSlot(state, state.decided + 1) : undefined;
  }
}

/** Call only in an active view: a replica neither votes nor counts votes in a view that it left. */
function runPhases(state: Replica, slot: Slot, out: Effect[]): void {
  if (slot.acceptedView !== state.view) accept(state, slot);
  const own = prepare(state, slot, out);
  if (own !== undefined) {
    const prepares = countEqualVotes(slot.board.prepares, own);
    // A fast decision is emitted before a COMMIT, so that it does not wait for the COMMIT's record.
    if (decideFast(state, slot, own, prepares)) emitDecisions(state, out);
    if (prepares >= state.quorum) commit(state, slot, own, prepares, out);
  }
  decide(state, slot);
}

/** After a change of view or window: advances all known sequences from this one on. */
export function advanceFrom(state: Replica, sequence: Sequence, out: Effect[]): void {
  const high = state.lowWatermark + state.config.window;
  for (let next = Math.max(sequence, state.lowWatermark + 1); next <= high; next++) {
    if (next <= state.chosenTo || isKnownSequence(state, next)) advance(state, next, out);
  }
}
