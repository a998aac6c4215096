/**
 * Starts a view (protocol.md §8). The next primary computes the initial proposals from a quorum of
 * view-changes (`view-start.ts`) and sends a new-view.
 * Backups recompute them before they enter the view. A new-view contains only digests of the
 * view-changes: a backup requests those that it lacks (`data-requests.ts`).
 */

import { onCheckpointCertificate } from '../shared/checkpoint.ts';
import { assert } from '../shared/invariants.ts';
import { nonVotingReason } from '../shared/rollback-check.ts';
import { primaryOf } from '../shared/state.ts';
import { beginView } from '../shared/views.ts';
import type { Digest, ReplicaId } from '../types.ts';
import type { Effect, NewView, ViewChange } from './message.ts';
import type { Replica } from './state.ts';
import { computeViewStart, type ViewStart } from './view-start.ts';

/** As the primary of the requested view, drafts a new-view once the view-changes suffice. */
export function draftNewView(state: Replica, out: Effect[]): void {
  const { config, requestedView: view, quorum } = state;
  if (view === state.view || primaryOf(state, view) !== config.self) return;
  if (state.draft?.view === view) return;
  const nonVoting = nonVotingReason(state);
  if (nonVoting !== undefined) {
    config.trace?.('new-view not sent', { reason: nonVoting, view });
    return;
  }
  const received = state.viewChanges.flatMap((latest) =>
    latest?.message.view === view ? [latest] : [],
  );
  if (received.length < quorum) {
    const reason = 'too few view-changes were received';
    config.trace?.('new-view not sent', { reason, view, viewChanges: received.length });
    return;
  }
  const start = computeViewStart(
    config,
    received.map(({ message }) => message),
  );
  if (start === undefined) {
    const reason = 'the view-changes do not determine all proposals';
    config.trace?.('new-view not sent', { reason, view, viewChanges: received.length });
    return;
  }
  assert(view > (state.draft?.view ?? 0), 'a primary signs one new-view per view');
  const viewChanges = received.map(({ message, digest }) => ({ replica: message.from, digest }));
  // Keep them: their senders may replace them in `viewChanges` before the signature is back.
  for (const { message, digest } of received) state.referencedViewChanges.set(digest, message);
  const message = {
    kind: 'new-view',
    view,
    viewChanges,
    choices: start.choices,
    proof: '',
  } as const;
  state.draft = message;
  out.push({ kind: 'sign', message });
}

/**
 * Handles a new-view from any sender, or our own after signing. It cannot be checked before its view-changes are here,
 * so each sender has a place of its own. Otherwise a faulty primary could sign a false new-view for a later view, and so
 * displace the valid one that a correct replica forwards.
 */
export function onNewView(state: Replica, from: ReplicaId, message: NewView): void {
  const { view, viewChanges } = message;
  let reason: string | undefined;
  if (view <= state.view || view < state.requestedView) reason = 'it is for an earlier view';
  else if (viewChanges.length < state.quorum) reason = 'it refers to too few view-changes';
  else if (view <= (state.newViews[from]?.view ?? 0)) reason = 'this one or a later one is known';
  else if (state.newViewRejectedAt[from] === state.ticks) reason = 'its last one was invalid';
  if (reason !== undefined) {
    state.config.trace?.('new-view ignored', { reason, replica: from, view });
    return;
  }
  state.newViews[from] = message;
  pruneReferenced(state);
}

function pruneReferenced({ newViews, draft, referencedViewChanges }: Replica): void {
  const referenced = new Set(
    [...newViews, draft].flatMap((newView) => newView?.viewChanges.map(({ digest }) => digest)),
  );
  for (const digest of referencedViewChanges.keys())
    if (!referenced.has(digest)) referencedViewChanges.delete(digest);
}

/** The view-change with this digest, if it is here. */
export function findViewChange(
  state: Replica,
  replica: ReplicaId,
  digest: Digest,
): ViewChange | undefined {
  const latest = state.viewChanges[replica];
  if (latest?.digest === digest) return latest.message;
  const index =
    state.newView?.viewChanges.findIndex((reference) => reference.digest === digest) ?? -1;
  return state.evidence[index] ?? state.referencedViewChanges.get(digest);
}

/** Enters each view whose new-view is complete and valid. */
export function processNewViews(state: Replica, out: Effect[]): void {
  for (const [from, message] of state.newViews.entries()) {
    if (message === undefined || message.view <= state.view || message.view < state.requestedView)
      continue;
    const { view, viewChanges } = message;
    const evidence = viewChanges.flatMap(
      ({ replica, digest }) => findViewChange(state, replica, digest) ?? [],
    );
    if (evidence.length < viewChanges.length) {
      const missing = viewChanges.length - evidence.length;
      const reason = 'it refers to view-changes that are not here';
      state.config.trace?.('new-view delayed', { reason, view, missing });
      continue;
    }
    const start = verifyNewView(state, message, evidence);
    if (start !== undefined) {
      enterView(state, message, evidence, start, out);
      continue;
    }
    const signer = primaryOf(state, view);
    state.newViews[from] = undefined;
    state.newViewRejectedAt[from] = state.ticks;
    out.push({ kind: 'report', fault: { code: 'bad-new-view', replica: signer, view } });
  }
}

/** Recomputes the choices. Returns undefined if the new-view differs. */
function verifyNewView(
  state: Replica,
  { view, viewChanges, choices }: NewView,
  evidence: readonly ViewChange[],
): ViewStart | undefined {
  const isWellFormed = evidence.every(
    (message, i) => message.view === view && message.from === viewChanges[i]?.replica,
  );
  const start = isWellFormed ? computeViewStart(state.config, evidence) : undefined;
  if (start?.choices.length !== choices.length) return undefined;
  const isDifferent = start.choices.some(
    ({ sequence, digest }, i) => choices[i]?.sequence !== sequence || choices[i]?.digest !== digest,
  );
  return isDifferent ? undefined : start;
}

function enterView(
  state: Replica,
  message: NewView,
  evidence: readonly ViewChange[],
  start: ViewStart,
  out: Effect[],
): void {
  // A restart and lagging replicas need the view-changes, too. Our own is in the journal already,
  // unless it was sent before this replica lost its journal.
  const own = state.viewChanges[state.config.self]?.message;
  for (const viewChange of evidence) {
    if (viewChange !== own)
      out.push({ kind: 'persist', record: { kind: 'view', message: viewChange } });
  }
  out.push({ kind: 'persist', record: { kind: 'view', message } });
  if (primaryOf(state, message.view) === state.config.self)
    out.push({ kind: 'multicast', message });
  installView(state, message, evidence, start);
  onCheckpointCertificate(state, start.checkpoint, out);
}

/** A restart applies its journal record with this, too. */
export function installView(
  state: Replica,
  message: NewView,
  evidence: readonly ViewChange[],
  { checkpoint, choices }: ViewStart,
): void {
  assert(message.view >= state.requestedView, 'a replica enters no view below its requested one');
  beginView(state, message.view, checkpoint.sequence + choices.length);
  state.newView = message;
  state.evidence = evidence;
  state.chosenAbove = checkpoint.sequence;
  state.chosenTo = checkpoint.sequence + choices.length;
  state.fastPath.isFaster = false;
  state.newViews.forEach((newView, from) => {
    if ((newView?.view ?? 0) <= state.view) state.newViews[from] = undefined;
  });
  pruneReferenced(state);
}
