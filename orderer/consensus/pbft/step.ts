/**
 * The consensus core: `step` applies one input to the state of a replica and returns effects.
 * Synchronous and deterministic, without clock, randomness or I/O (protocol.md §13). Messages are
 * authentic and well-formed, but their sender may be Byzantine. `ReplicaRunner` calls it and
 * executes the effects.
 */

import { dropBatches, onReady } from '../shared/batch-pool.ts';
import { onCaughtUp, requestStateTransfer } from '../shared/catch-up.ts';
import {
  onAssembled,
  onCertified,
  onCheckpoint,
  onCheckpointCertificate,
} from '../shared/checkpoint.ts';
import { checkInvariants } from '../shared/invariants.ts';
import { watchLaggingPeers } from '../shared/null-requests.ts';
import { beginRecovering, checkForRollback, recoverFromOldCopy } from '../shared/rollback-check.ts';
import { messagesFor, onStatus, sendStatus } from '../shared/status.ts';
import {
  countSuspicions,
  diskWritesPerDecision,
  hasPendingWork,
  watchPrimary,
  watchViewChange,
} from '../shared/suspicion.ts';
import type { ReplicaId } from '../types.ts';
import { advance, advanceFrom, onVote } from './advance.ts';
import { onDecided } from './commit.ts';
import {
  onProposalRequest,
  onProposalResponse,
  onViewChangeRequest,
  requestMissing,
} from './data-requests.ts';
import type { Effect, Input } from './effect.ts';
import { explainStandstill } from './explain.ts';
import { watchHolds } from './fast-path.ts';
import type { Message } from './message.ts';
import { draftNewView, onNewView, processNewViews } from './new-view.ts';
import { onPrePrepare, propose } from './pre-prepare.ts';
import { isViewActive, type Peer, type Replica } from './state.ts';
import { onViewChange } from './view-change.ts';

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
  return out;
}

/** True if no timer is relevant at the moment, so that ticks may come less often. */
export function isIdle(state: Replica): boolean {
  const { decided, certified, suspectedView, view, newestCheckpoint, lowWatermark } = state;
  return (
    certified === decided &&
    suspectedView < view &&
    state.timers.primaryLost === 0 &&
    newestCheckpoint.sequence === lowWatermark &&
    !state.shouldResend &&
    !state.isAwaitingPeerHistory &&
    isViewActive(state) &&
    !hasPendingWork(state) &&
    !isAnyPeerBehind(state)
  );
}

function isAnyPeerBehind({ peers, decided, view }: Replica): boolean {
  for (const { connected, status } of peers) {
    if (!connected || status === undefined) continue;
    if (status.decided < decided || status.view !== view) return true;
  }
  return false;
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
    case 'withdrawn':
      dropBatches(state, [input.reference]);
      return;
    case 'tick':
      onTick(state, input, out);
      return;
    case 'assembled':
      onAssembled(state, input, out);
      return;
    case 'chains-checked':
      state.isCheckingChains = false;
      if (input.isOldCopy) recoverFromOldCopy(state, out);
      beginVoting(state, out);
      return;
    case 'proposal-due':
      state.awaitedEnvelopes = 0;
      return;
    case 'abstain':
      beginRecovering(state, out);
      return;
    case 'counter-answered':
      throw new Error('PBFT calls no counter');
    case 'certified':
      onCertified(state, input.sequence, out);
      return;
    case 'caught-up':
      onCaughtUp(state, input.certificate, input.obsolete, input.isEpochEnd === true, out);
      return;
    default:
      unreachable(input);
  }
}

function onMessage(state: Replica, from: ReplicaId, message: Message, out: Effect[]): void {
  switch (message.kind) {
    case 'pre-prepare':
      onPrePrepare(state, from, message, out);
      advance(state, message.proposal.sequence, out);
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
    case 'status':
      onStatus(state, from, message, out);
      beginVoting(state, out);
      countSuspicions(state, out);
      return;
    case 'view-change':
      if (!onViewChange(state, message, out)) return;
      countSuspicions(state, out);
      draftNewView(state, out);
      processNewViews(state, out);
      return;
    case 'new-view':
      onNewView(state, message);
      processNewViews(state, out);
      return;
    case 'view-change-request':
      onViewChangeRequest(state, from, message, out);
      return;
    default:
      unreachable(message);
  }
}

/** After a start: votes as soon as it is certain that this replica has forgotten no votes. */
function beginVoting(state: Replica, out: Effect[]): void {
  if (!checkForRollback(state, out)) return;
  advanceFrom(state, state.lowWatermark + 1, out);
  draftNewView(state, out);
}

function onTick(
  state: Replica,
  { clock, missedTicks, connected, diskTicks = 0 }: Extract<Input, { kind: 'tick' }>,
  out: Effect[],
): void {
  state.ticks++;
  // Cap the missed ticks. A longer gap means that the process was suspended; it says nothing about
  // how long work takes.
  const ticksPassed = 1 + Math.min(missedTicks, state.config.viewTimeoutTicks);
  state.elapsedTicks += ticksPassed;
  state.clock = clock;
  for (let replica = 0; replica < state.config.n; replica++) {
    const peer = state.peers[replica] as Peer;
    peer.connected = connected[replica] === true;
    peer.wasConnected ||= peer.connected;
  }
  const { timers } = state;
  timers.diskTimeout = Math.max(diskWritesPerDecision * diskTicks, timers.diskTimeout - 1);
  if (state.shouldResend) resendVotes(state, out);
  watchPrimary(state, ticksPassed);
  watchLaggingPeers(state, hasPendingWork(state));
  countSuspicions(state, out);
  watchViewChange(state, out);
  for (const sequence of watchHolds(state)) advance(state, sequence, out);
  requestMissing(state, out);
  requestStateTransfer(state, out);
  if (state.ticks - state.lastStatusAt >= state.config.statusTicks) explainStandstill(state);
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

/**
 * Proposes all sequences that are due. A pre-prepare is not a vote, so it need not wait for its
 * record (`early`), provided that the journal names its view already: a restart then knows not to
 * propose there again. In view 0 the record of the first proposal names it.
 */
function proposeAll(state: Replica, hasViewChanged: boolean, out: Effect[]): void {
  const early = !hasViewChanged && (state.view > 0 || state.assembled > state.epochStart);
  for (let message = propose(state); message !== undefined; message = propose(state)) {
    if (early) out.push({ kind: 'multicast', message, early });
    advance(state, message.proposal.sequence, out);
    if (!early) out.push({ kind: 'multicast', message });
  }
}

function unreachable(value: never): never {
  throw new Error(`unknown kind of input or message: ${JSON.stringify(value)}`);
}
