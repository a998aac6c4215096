/** What every protocol does with time, with a decision, and with the results that follow one. */

import type { Input } from '../input.ts';
import { countEnvelopes } from '../references.ts';
import { recordShortfall } from '../turnout.ts';
import type { Proposal } from '../types.ts';
import { onCaughtUp } from './catch-up.ts';
import { onAssembled, onCertified } from './checkpoint.ts';
import { assert, unreachable } from './invariants.ts';
import type { Outbox } from './message.ts';
import { hasPendingWork, measureTimeout } from './primary-watch.ts';
import { awaitReturningClients } from './proposing.ts';
import { beginRecovering } from './rollback-check.ts';
import { refillSpeedLimit, useSpeedLimit } from './speed-limit.ts';
import { isViewActive, type SharedSlot, type SharedState } from './state.ts';
import { askForStatus } from './status.ts';

export type Tick = Extract<Input<never>, { kind: 'tick' }>;

type SharedInput = Exclude<
  Input<never>,
  { kind: 'message' | 'ready' | 'votable' | 'tick' | 'chains-checked' | 'counter-answered' }
>;

export function applySharedInput(state: SharedState, input: SharedInput, out: Outbox): void {
  switch (input.kind) {
    case 'assembled':
      onAssembled(state, input, out);
      return;
    case 'proposal-due':
      state.awaitedEnvelopes = 0;
      recordShortfall(state.turnout, state.decided);
      return;
    case 'abstain':
      beginRecovering(state, out);
      return;
    case 'ask-for-status':
      askForStatus(state, input.peer, out);
      return;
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

/** More than this between two ticks means that the process was suspended, or that its clock was set. */
const clockStepMsMax = 1000;

/** Returns the ticks that have passed: 1 plus the missed ones. */
export function passTime(state: SharedState, tick: Tick): number {
  const { clock, missedTicks, connected } = tick;
  state.ticks++;
  // Cap the missed ticks. A longer gap means that the process was suspended; it says nothing about
  // how long work takes.
  const ticksPassed = 1 + Math.min(missedTicks, state.config.viewTimeoutTicks);
  state.elapsedTicks += ticksPassed;
  const hasClockJumped = clock - state.clock > clockStepMsMax;
  state.clock = clock;
  for (let replica = 0; replica < state.config.n; replica++) {
    const peer = state.peers[replica]!;
    peer.connected = connected[replica] === true;
    peer.wasConnected ||= peer.connected;
    // An offset from the clock before the jump would put the next proposal ahead of all clocks.
    if (hasClockJumped && peer.status !== undefined && peer.status.clock > 0)
      peer.clockOffset = peer.status.clock - clock;
  }
  measureTimeout(state, tick.roundTicks ?? 0, tick.diskTicks ?? 0);
  refillSpeedLimit(state, ticksPassed);
  state.pool.unacknowledged = tick.unacknowledged;
  state.lacksCounter = tick.lacksCounter === true;
  return ticksPassed;
}

/** Call before the effect `decide` of the next sequence. */
export function recordDecision(state: SharedState, slot: SharedSlot, proposal: Proposal): void {
  const { sequence } = slot;
  assert(sequence === state.decided + 1, 'decisions are emitted in order, without gaps');
  assert(proposal.sequence === sequence, 'a decided proposal is for its own sequence');
  assert(state.transferTarget === 0, 'no decision is emitted during a state transfer');
  slot.decision = proposal;
  slot.decidedAt = state.ticks;
  state.decided = sequence;
  state.accepted = Math.max(state.accepted, sequence);
  state.agreedTime = Math.max(state.agreedTime, proposal.time);
  if (state.speedLimit.ticksLeft > 0) useSpeedLimit(state, countEnvelopes(proposal.references));
  awaitReturningClients(state, proposal);
  state.timers.undecided = 0;
  state.timers.behindCheckpoint = 0;
}

/** True if no timer is relevant at the moment, so that ticks may come less often. */
export function isIdle(state: SharedState): boolean {
  const { decided, certified, newestCheckpoint, lowWatermark } = state;
  return (
    certified === decided &&
    (state.suspectedView < state.view || state.suspicionCause === undefined) &&
    state.timers.primaryLost === 0 &&
    state.speedLimit.usedBlocks === 0 &&
    newestCheckpoint.sequence === lowWatermark &&
    !state.shouldResend &&
    !state.isAwaitingPeerHistory &&
    isViewActive(state) &&
    !hasPendingWork(state) &&
    !isAnyPeerBehind(state)
  );
}

function isAnyPeerBehind({ peers, decided, view }: SharedState): boolean {
  for (const { connected, status } of peers) {
    if (!connected || status === undefined) continue;
    if (status.decided < decided || status.view !== view) return true;
  }
  return false;
}
