/**
 * The consensus core: `step` applies one input to the state of a replica and returns effects.
 * Synchronous and deterministic, without clock, randomness or I/O (protocol.md §13). Messages are
 * authentic and well-formed, but their sender may be Byzantine. `ReplicaRunner` calls it and
 * executes the effects.
 */

import { requestStateTransfer } from '../shared/catch-up.ts';
import { onCheckpoint, onCheckpointCertificate } from '../shared/checkpoint.ts';
import { assert, checkInvariants, unreachable } from '../shared/invariants.ts';
import { watchLaggingPeers } from '../shared/null-requests.ts';
import { hasPendingWork, watchPrimary } from '../shared/primary-watch.ts';
import { applySharedInput, passTime, type Tick } from '../shared/progress.ts';
import { mayProposeEarly } from '../shared/proposing.ts';
import { checkForRollback, onChainsChecked } from '../shared/rollback-check.ts';
import { onStatus, sendStatus } from '../shared/status.ts';
import { synchronize } from '../shared/synchronizer.ts';
import type { ReplicaId } from '../types.ts';
import { advance, advanceFrom, onVote } from './advance.ts';
import { emitDecisions, onDecided } from './commit.ts';
import {
  onProposalRequest,
  onProposalResponse,
  onViewChangeRequest,
  requestMissing,
  requestPayload,
} from './data-requests.ts';
import { explainStandstill } from './explain.ts';
import { watchHolds } from './fast-path.ts';
import type { Effect, Input, Message } from './message.ts';
import { draftNewView, onNewView, processNewViews } from './new-view.ts';
import { onReady, onVotable } from './payload.ts';
import { onPrePrepare, propose } from './pre-prepare.ts';
import { messagesFor, retransmit } from './retransmission.ts';
import type { Replica } from './state.ts';
import { onViewChange, startViewChange } from './view-change.ts';

/** Changes the state by one input. Execute the effects in the order given (see `effect.ts`). */
export function step(state: Replica, input: Input): readonly Effect[] {
  const out: Effect[] = [];
  const { view, lowWatermark, decided } = state;
  applyInput(state, input, out);
  const hasViewChanged = state.view !== view;
  const hasWatermarkMoved = state.lowWatermark !== lowWatermark;
  if (hasViewChanged) {
    advanceFrom(state, state.lowWatermark + 1, out);
    requestMissing(state, out);
  } else if (hasWatermarkMoved) advanceFrom(state, lowWatermark + state.config.window + 1, out);
  // A message can make a proposal due only by a change of view, watermark or decision.
  if (
    input.kind !== 'message' ||
    hasViewChanged ||
    hasWatermarkMoved ||
    state.decided !== decided
  ) {
    proposeAll(state, hasViewChanged, out);
  }
  sendStatus(state, out);
  checkInvariants(state);
  if (state.chosenAbove > state.chosenTo) assert(false, 'the choices of a new-view are contiguous');
  return out;
}

function applyInput(state: Replica, input: Input, out: Effect[]): void {
  switch (input.kind) {
    case 'message':
      onMessage(state, input.from, input.message, out);
      return;
    case 'ready':
      for (const sequence of onReady(state, input.reference, input.isConfig ? 'config' : 'batches'))
        advance(state, sequence, out);
      return;
    case 'votable':
      for (const sequence of onVotable(state, input.reference, input.content))
        advance(state, sequence, out);
      return;
    case 'tick':
      onTick(state, input, out);
      return;
    case 'chains-checked':
      onChainsChecked(state, input.isOldCopy, out);
      beginVoting(state, out);
      return;
    case 'counter-answered':
      throw new Error('PBFT calls no counter');
    default:
      applySharedInput(state, input, out);
  }
}

function onMessage(state: Replica, from: ReplicaId, message: Message, out: Effect[]): void {
  switch (message.kind) {
    case 'pre-prepare':
      onPrePrepare(state, from, message, out);
      advance(state, message.proposal.sequence, out);
      requestPayload(state, message.proposal.sequence, out);
      return;
    case 'prepare':
    case 'commit':
      onVote(state, from, message, out);
      return;
    case 'decided':
      onDecided(state, from, message);
      advance(state, message.sequence, out);
      return;
    case 'proposal-response':
      onProposalResponse(state, message);
      advance(state, message.proposal.sequence, out);
      return;
    case 'proposal-request':
      onProposalRequest(state, from, message, out);
      return;
    case 'checkpoint':
      onCheckpoint(state, from, message, out);
      return;
    case 'stable-checkpoint':
      onCheckpointCertificate(state, message.certificate, out);
      return;
    case 'status': {
      const peer = state.peers[from]!;
      peer.requestedView = Math.max(peer.requestedView, message.requestedView);
      retransmit(state, from, onStatus(state, from, message, out), message, out);
      beginVoting(state, out);
      startViewChange(state, synchronize(state, out), out);
      return;
    }
    case 'view-change':
      if (!onViewChange(state, message, out)) return;
      startViewChange(state, synchronize(state, out), out);
      draftNewView(state, out);
      processNewViews(state, out);
      return;
    case 'new-view':
      onNewView(state, from, message);
      processNewViews(state, out);
      return;
    case 'view-change-request':
      onViewChangeRequest(state, from, message, out);
      return;
    default:
      unreachable(message);
  }
}

/**
 * After a start: votes as soon as it is certain that this replica has forgotten no votes. If it has, it
 * only emits the decisions that have waited for the check.
 */
function beginVoting(state: Replica, out: Effect[]): void {
  if (checkForRollback(state, state.requestedView, out)) {
    advanceFrom(state, state.lowWatermark + 1, out);
    draftNewView(state, out);
  } else if (state.recovering) emitDecisions(state, out);
}

function onTick(state: Replica, tick: Tick, out: Effect[]): void {
  const ticksPassed = passTime(state, tick);
  if (state.shouldResend) resendVotes(state, out);
  watchPrimary(state, ticksPassed, out);
  watchLaggingPeers(state, hasPendingWork(state));
  startViewChange(state, synchronize(state, out), out);
  for (const sequence of watchHolds(state)) advance(state, sequence, out);
  requestMissing(state, out);
  requestStateTransfer(state, out);
  if (state.ticks % state.config.statusTicks === 0) explainStandstill(state);
}

/** Sends the votes and the view-change that a restart has restored. */
function resendVotes(state: Replica, out: Effect[]): void {
  state.shouldResend = false;
  const own = state.viewChanges[state.config.self]?.message;
  if (own !== undefined) out.push({ kind: 'multicast', message: own });
  for (let sequence = state.lowWatermark + 1; sequence <= state.accepted; sequence++) {
    for (const message of messagesFor(state, sequence, state.view))
      out.push({ kind: 'multicast', message });
  }
}

/** Proposes all sequences that are due. */
function proposeAll(state: Replica, hasViewChanged: boolean, out: Effect[]): void {
  const early = !hasViewChanged && mayProposeEarly(state);
  for (let message = propose(state); message !== undefined; message = propose(state)) {
    if (early) out.push({ kind: 'multicast', message, early });
    advance(state, message.proposal.sequence, out);
    if (!early) out.push({ kind: 'multicast', message });
  }
}
