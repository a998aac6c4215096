/**
 * Moves a sequence through its phases (accept, prepare, commit, decide) as far as the state allows.
 * Message handlers only record what they received and then call this, so the order in which
 * messages arrive does not matter.
 */

import type { Sequence } from '../types.ts';
import { commit, decide, emitDecisions } from './commit.ts';
import type { Effect } from './effect.ts';
import { decideFast } from './fast-path.ts';
import { accept } from './pre-prepare.ts';
import { prepare } from './prepare.ts';
import { getOrCreateSlot, isKnownSequence } from './slot.ts';
import type { Replica } from './state.ts';

export function advance(state: Replica, sequence: Sequence, out: Effect[]): void {
  let slot = getOrCreateSlot(state, sequence);
  while (slot !== undefined) {
    const { decided } = state;
    accept(state, slot);
    prepare(state, slot, out);
    // A fast decision is emitted before a COMMIT, so that it does not wait for the COMMIT's record.
    if (decideFast(state, slot)) emitDecisions(state, out);
    commit(state, slot, out);
    decide(state, slot);
    emitDecisions(state, out);
    // The lowest undecided sequence may proceed even when there is no room, and it has changed.
    slot = state.decided > decided ? getOrCreateSlot(state, state.decided + 1) : undefined;
  }
}

/** After a change of view or window: advances all known sequences from this one on. */
export function advanceFrom(state: Replica, sequence: Sequence, out: Effect[]): void {
  const high = state.lowWatermark + state.config.window;
  for (let next = Math.max(sequence, state.lowWatermark + 1); next <= high; next++) {
    if (next <= state.chosenTo || isKnownSequence(state, next)) advance(state, next, out);
  }
}
