/** Access to the window: the messages (`Board`) and the state (`Slot`) of each sequence. */

import { checkSlotIsUnused } from '../shared/invariants.ts';
import { findSlot, isInWindow } from '../shared/state.ts';
import type { Sequence, View } from '../types.ts';
import type { Board, Replica, Slot } from './state.ts';

/** For logs: why a message for this view and sequence has no effect now. */
export function inactiveReason(state: Replica, view: View, sequence: Sequence): string | undefined {
  if (sequence <= state.lowWatermark) return 'its sequence is below the window';
  if (!isInWindow(state, sequence)) return 'its sequence is above the window';
  if (view < state.requestedView) return 'this replica has left its view';
  return view > state.view ? 'this replica has not entered its view' : undefined;
}

export function boardOf(state: Replica, sequence: Sequence): Board {
  return state.boards[sequence % state.config.window]!;
}

/**
 * True if there is a slot or a message for this very sequence, and not only for one a window below.
 */
export function isKnownSequence(state: Replica, sequence: Sequence): boolean {
  if (findSlot(state, sequence) !== undefined) return true;
  const { prePrepares, prepares, commits } = boardOf(state, sequence);
  for (let replica = 0; replica < state.config.n; replica++) {
    if (prePrepares[replica]?.proposal.sequence === sequence) return true;
    if (prepares[replica]?.sequence === sequence) return true;
    if (commits[replica]?.sequence === sequence) return true;
  }
  return false;
}

/** Undefined if the sequence is outside the window. */
export function getOrCreateSlot(state: Replica, sequence: Sequence): Slot | undefined {
  if (!isInWindow(state, sequence)) return undefined;
  const existing = findSlot(state, sequence);
  if (existing !== undefined) return existing;
  const slot: Slot = {
    sequence,
    board: boardOf(state, sequence),
    proposals: new Map(),
    accepted: undefined,
    acceptedView: -1,
    heldAt: undefined,
    isCommitWanted: false,
    prepared: undefined,
    prePrepared: [],
    reportedDecisions: [],
    decided: undefined,
    learned: undefined,
    missingFor: undefined,
    missing: [],
    requested: undefined,
    decision: undefined,
    decidedAt: 0,
    payloadBytes: 0,
  };
  checkSlotIsUnused(state, sequence);
  state.slots[sequence % state.config.window] = slot;
  return slot;
}
