/**
 * Leaves a view (protocol.md §8; Castro and Liskov, TOCS 2002). A replica sends the next primary a
 * view-change with the entries that it prepared (P) and those that it journalled as pre-prepared
 * (Q). It accepts nothing more in earlier views. `new-view.ts` starts the next view.
 */

import { findSlot } from '../shared/state.ts';
import { requestView } from '../shared/views.ts';
import type { View } from '../types.ts';
import type { Effect, Entry, ViewChange } from './message.ts';
import type { Replica } from './state.ts';

/** Stops voting in the current view and requests a later one, if one is given. */
export function startViewChange(state: Replica, view: View | undefined, out: Effect[]): void {
  if (view === undefined || !requestView(state, view)) return;
  const { config } = state;
  const prepared: Entry[] = [];
  const prePrepared: Entry[] = [];
  for (let next = state.lowWatermark + 1; next <= state.lowWatermark + config.window; next++) {
    const slot = findSlot(state, next);
    if (slot?.prepared !== undefined) prepared.push(slot.prepared);
    if (slot !== undefined) prePrepared.push(...[...slot.prePrepared].sort(byDigest));
  }
  const message = {
    kind: 'view-change',
    view,
    from: config.self,
    checkpoint: state.stableCheckpoint,
    prepared,
    prePrepared,
    proof: '',
  } as const;
  out.push({ kind: 'sign', message });
}

function byDigest(a: Entry, b: Entry): number {
  return a.digest < b.digest ? -1 : 1;
}

/** True if all entries are of earlier views and within the sender's own window. */
function isWellFormed(state: Replica, message: ViewChange): boolean {
  const low = message.checkpoint.sequence;
  return [...message.prepared, ...message.prePrepared].every(
    ({ sequence, view }) =>
      view < message.view && sequence > low && sequence <= low + state.config.window,
  );
}

/** Handles a view-change from any sender, or our own after signing. False if it is malformed. */
export function onViewChange(state: Replica, message: ViewChange, out: Effect[]): boolean {
  const { from, view } = message;
  const peer = state.peers[from];
  if (peer === undefined || !isWellFormed(state, message)) {
    out.push({ kind: 'report', fault: { code: 'bad-view-change', replica: from, view } });
    return false;
  }
  const digest = state.config.digests.viewChange(message);
  // A new-view may refer to a view-change whose sender has requested a higher view since.
  if (
    state.newViews.some((newView) =>
      newView?.viewChanges.some((reference) => reference.digest === digest),
    )
  ) {
    state.referencedViewChanges.set(digest, message);
  }
  if (view <= (state.viewChanges[from]?.message.view ?? 0)) {
    const reason = 'this one or a later one of this replica is known';
    state.config.trace?.('view-change ignored', { reason, replica: from, view });
    return true;
  }
  if (from === state.config.self) {
    if (view !== state.requestedView) return true;
    out.push({ kind: 'persist', record: { kind: 'view', message } });
    out.push({ kind: 'multicast', message });
  }
  state.viewChanges[from] = { message, digest };
  peer.lastViewChange = view;
  peer.requestedView = Math.max(peer.requestedView, view);
  return true;
}
