/** Sends a replica the messages that it lacks, when its status shows no progress (protocol.md §7). */

import type { Status } from '../shared/message.ts';
import { findSlot, isViewActive } from '../shared/state.ts';
import { missingCheckpoints, takeHelpTurn } from '../shared/status.ts';
import type { ReplicaId, Sequence, View } from '../types.ts';
import { advance } from './advance.ts';
import type { Effect, Message } from './message.ts';
import { boardOf } from './slot.ts';
import type { Replica } from './state.ts';

/** `previous`: as `onStatus` returned it. */
export function retransmit(
  state: Replica,
  to: ReplicaId,
  previous: Status | undefined,
  status: Status,
  out: Effect[],
): void {
  const isStuck = status.decided === previous?.decided;
  if (!isStuck && takeHelpTurn(state, to, status)) sendDecisions(state, to, status, out);
  if (previous === undefined) return;
  for (const message of missingMessages(state, previous, status))
    out.push({ kind: 'send', to, message });
  if (isStuck) sendWithheldCommits(state, previous, out);
}

function sendDecisions(state: Replica, to: ReplicaId, status: Status, out: Effect[]): void {
  const last = Math.min(state.decided, status.decided + state.config.checkpointInterval);
  for (let sequence = status.decided + 1; sequence <= last; sequence++) {
    const digest = findSlot(state, sequence)?.decided;
    if (digest !== undefined)
      out.push({ kind: 'send', to, message: { kind: 'decided', sequence, digest } });
  }
}

/**
 * The other replica has decided nothing since this status, and may lack a COMMIT that the fast path
 * withheld. Its own COMMIT asks for that, but may be lost, and is not sent again to a replica that has
 * decided. Only what it had accepted by then counts: an idle replica makes no progress either.
 */
function sendWithheldCommits(state: Replica, { accepted, decided }: Status, out: Effect[]): void {
  if (state.config.fastPath !== true) return;
  const to = Math.min(state.accepted, accepted, decided + state.config.checkpointInterval);
  for (let sequence = Math.max(decided, state.lowWatermark) + 1; sequence <= to; sequence++) {
    const slot = findSlot(state, sequence);
    if (slot === undefined) continue;
    slot.isCommitWanted = true;
    advance(state, sequence, out);
  }
}

/** Messages that the other replica lacks, if it made no progress since `previous`. */
function* missingMessages(state: Replica, previous: Status, status: Status): Generator<Message> {
  const { self, checkpointInterval } = state.config;
  if (!isViewActive(state)) {
    const own = state.viewChanges[self]?.message;
    // Only until it is received: it may be long, and reaching a quorum may take long.
    if (own !== undefined && own.view > (status.lastReceived[self]?.view ?? 0)) yield own;
  }
  const isBehind = status.view === previous.view && status.view < state.view;
  // A replica that requested a later view does not enter ours.
  if (isBehind && status.requestedView <= state.view && state.newView !== undefined) {
    yield state.newView;
  }
  yield* missingCheckpoints(state, previous, status);
  if (status.decided !== previous.decided) return;
  const to = Math.min(state.accepted, status.decided + checkpointInterval);
  for (let sequence = status.decided + 1; sequence <= to; sequence++) {
    yield* messagesFor(state, sequence, status.requestedView);
  }
}

/**
 * This replica's proposal, votes and decision for one sequence, without those in views below `view`
 * or below its own requested view: its view-change contains the votes of views that it has left.
 */
export function* messagesFor(state: Replica, sequence: Sequence, view: View): Generator<Message> {
  const { self } = state.config;
  const viewMin = Math.max(view, state.requestedView);
  const { prePrepares, prepares, commits } = boardOf(state, sequence);
  const prePrepare = prePrepares[self];
  if (prePrepare?.proposal.sequence === sequence && prePrepare.view >= viewMin) yield prePrepare;
  for (const { [self]: vote } of [prepares, commits]) {
    if (vote?.sequence === sequence && vote.view >= viewMin) yield vote;
  }
  const digest = findSlot(state, sequence)?.decided;
  if (digest !== undefined) yield { kind: 'decided', sequence, digest };
}
