/**
 * Leaves a view (protocol.md §8; Castro and Liskov, TOCS 2002). A replica sends the next primary a
 * view-change with the entries that it prepared (P) and those that it journalled as pre-prepared
 * (Q). It accepts nothing more in earlier views. `new-view.ts` starts the next view.
 */

import { assert } from '../shared/invariants.ts';
import { nthHighest } from '../shared/quorum.ts';
import { nonVotingReason } from '../shared/rollback-check.ts';
import type { View } from '../types.ts';
import type { Effect } from './effect.ts';
import type { Entry, ViewChange } from './message.ts';
import { findSlot } from './slot.ts';
import type { Peer, Replica } from './state.ts';

/** Maximum number of times that the view timeout is doubled. */
export const timeoutDoublingsMax = 6;

/** Stops voting in the current view and requests a later one. */
export function startViewChange(state: Replica, view: View, out: Effect[]): void {
  const { timers, config } = state;
  // Such a replica requests no views. It enters those that the others begin.
  const nonVoting = nonVotingReason(state);
  if (nonVoting !== undefined) {
    config.trace?.('view change not requested', { reason: nonVoting, view });
    return;
  }
  assert(view > state.requestedView, 'the requested view only rises');
  state.requestedView = view;
  timers.doublings = Math.min(timers.doublings + 1, timeoutDoublingsMax);
  timers.viewChange = 0;
  (state.peers[config.self] as Peer).requestedView = view;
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
  peer.requestedView = Math.max(peer.requestedView, view);
  return true;
}

/** Joins the (f+1)-th highest requested view: a correct replica requested it or a higher one. */
export function joinViewChange(state: Replica, out: Effect[]): void {
  if (countViewRequests(state, state.requestedView + 1) < state.weakQuorum) return;
  const views = state.peers.map(({ requestedView }) => requestedView);
  startViewChange(state, nthHighest(views, state.weakQuorum), out);
}

/** The number of replicas that request this view or a higher one. */
export function countViewRequests({ peers }: Replica, view: View): number {
  let requests = 0;
  for (const { requestedView } of peers) if (requestedView >= view) requests++;
  return requests;
}
