/**
 * The core of the two-phase protocol: `step` applies one input to the state of a replica and returns
 * effects. It has no clock, randomness or I/O. Handlers only record what they receive. `advance` then
 * decides and votes as far as the state allows, so the order in which messages arrive does not matter.
 */

import { requestStateTransfer } from '../shared/catch-up.ts';
import { onCheckpoint, onCheckpointCertificate } from '../shared/checkpoint.ts';
import { assert, checkInvariants, unreachable } from '../shared/invariants.ts';
import { watchLaggingPeers } from '../shared/null-requests.ts';
import { hasPendingWork, timeoutTicks, watchPrimary } from '../shared/primary-watch.ts';
import { applySharedInput, passTime, type Tick } from '../shared/progress.ts';
import { checkForRollback, onChainsChecked } from '../shared/rollback-check.ts';
import { isViewActive, primaryOf } from '../shared/state.ts';
import { onStatus, sendStatus } from '../shared/status.ts';
import { suspect, synchronize } from '../shared/synchronizer.ts';
import { countViewRequests, requestView } from '../shared/views.ts';
import type { ReplicaId, View } from '../types.ts';
import { onReady, onVotable } from './completeness.ts';
import { callCounter, onCounterAnswered } from './counter-calls.ts';
import { emitDecisions, hasConflictingDecision } from './deciding.ts';
import { explainStandstill } from './explain.ts';
import type { Effect, Input, Message } from './message.ts';
import { journalNewestProposal, onProposal, propose } from './proposals.ts';
import { onProof, onReport } from './reports.ts';
import {
  forgetMissing,
  onLink,
  onLinkRequest,
  requestMissing,
  requestPayload,
} from './requests.ts';
import { retransmit } from './retransmission.ts';
import type { Replica } from './state.ts';

/** Changes the state by one input. Execute the effects in the order given (see `effect.ts`). */
export function step(state: Replica, input: Input): readonly Effect[] {
  const out: Effect[] = [];
  const { view, lowWatermark, decided } = state;
  applyInput(state, input, out);
  advance(state, out);
  // A message can make a proposal due only by a change of view, watermark or decision.
  const hasMoved =
    state.view !== view || state.lowWatermark !== lowWatermark || state.decided !== decided;
  if ((input.kind !== 'message' || hasMoved) && propose(state, out)) {
    while (propose(state, out));
    advance(state, out);
  }
  if (input.kind === 'tick') requestMissing(state, out);
  else if (input.kind === 'message' && input.message.kind === 'proposal')
    requestPayload(state, out);
  sendStatus(state, out);
  checkInvariants(state);
  if (state.highest.votedView !== state.view)
    assert(false, 'the highest vote is of the current view');
  return out;
}

function advance(state: Replica, out: Effect[]): void {
  do emitDecisions(state, out);
  while (callCounter(state, out));
  journalNewestProposal(state, out);
}

function applyInput(state: Replica, input: Input, out: Effect[]): void {
  switch (input.kind) {
    case 'message':
      onMessage(state, input.from, input.message, out);
      return;
    case 'ready':
      onReady(state, input.reference, input.isConfig ? 'config' : 'batches');
      return;
    case 'votable':
      onVotable(state, input.reference, input.content);
      return;
    case 'counter-answered':
      onCounterAnswered(state, input.answer, out);
      return;
    case 'tick':
      onTick(state, input, out);
      return;
    case 'chains-checked':
      onChainsChecked(state, input.isOldCopy, out);
      checkForRollback(state, state.own.view, out);
      return;
    default:
      applySharedInput(state, input, out);
  }
}

function onMessage(state: Replica, from: ReplicaId, message: Message, out: Effect[]): void {
  switch (message.kind) {
    case 'proposal':
      onProposal(state, from, message, out);
      return;
    case 'report':
      onReport(state, from, message.report, out);
      if (message.report.view > state.view) leaveView(state, synchronize(state, out));
      return;
    case 'proof':
      onProof(state, from, message.reports, out);
      return;
    case 'link-request':
      onLinkRequest(state, from, message, out);
      return;
    case 'link':
      onLink(state, from, message.link);
      return;
    case 'checkpoint':
      onCheckpoint(state, from, message, out);
      return;
    case 'stable-checkpoint':
      onCheckpointCertificate(state, message.certificate, out);
      return;
    case 'status':
      retransmit(state, from, onStatus(state, from, message, out), message, out);
      checkForRollback(state, state.own.view, out);
      leaveView(state, synchronize(state, out));
      return;
    default:
      unreachable(message);
  }
}

/** The counter follows with its next call. */
function leaveView(state: Replica, next: View | undefined): void {
  if (next !== undefined) requestView(state, next);
}

function onTick(state: Replica, tick: Tick, out: Effect[]): void {
  const ticksPassed = passTime(state, tick);
  state.signatureChecks.fill(0);
  if (state.shouldResend) {
    state.shouldResend = false;
    out.push({ kind: 'multicast', message: { kind: 'report', report: state.own } });
  }
  watchPrimary(state, ticksPassed, out);
  watchOwnView(state, out);
  watchLaggingPeers(state, hasPendingWork(state));
  leaveView(state, synchronize(state, out));
  requestStateTransfer(state, out);
  if (state.ticks % state.config.statusTicks === 0) explainStandstill(state);
  forgetMissing(state);
  if (state.ticks % state.config.statusTicks === 0 && hasConflictingDecision(state))
    out.push({
      kind: 'report',
      fault: { code: 'conflicting-decision', sequence: state.decided + 1 },
    });
}

/**
 * A Byzantine replica can help one backup to leave a view, and then fall silent. Too few replicas
 * remain to decide, and too few may suspect the primary. So it gives up itself (protocol.md §5).
 */
function watchOwnView(state: Replica, out: Effect[]): void {
  const { view, timers, config } = state;
  if (primaryOf(state, view) !== config.self || !isViewActive(state)) return;
  if (timers.undecided >= timeoutTicks(state) && countViewRequests(state, view + 1) > 0)
    suspect(state, view, 'no progress', out);
}
