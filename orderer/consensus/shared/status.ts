/**
 * Status messages, and retransmission (pbft/protocol.md §7). Each replica sends its status periodically.
 * A receiver that sees no progress since the last status sends the messages that the other replica
 * lacks. There is no other retransmission.
 */

import type { ReplicaId } from '../types.ts';
import type { Outbox, SharedMessage, Status } from './message.ts';
import { timeoutTicks } from './primary-watch.ts';
import { lastReceivedVotes } from './rollback-check.ts';
import { findSlot, type SharedState } from './state.ts';

function currentStatus(state: SharedState): Status {
  const status: Status = {
    kind: 'status',
    view: state.view,
    requestedView: state.requestedView,
    suspectedView: state.suspectedView,
    accepted: state.accepted,
    decided: state.decided,
    certified: state.certified,
    stable: state.lowWatermark,
    recovering: state.recovering,
    isAwaitingPeerHistory: state.isAwaitingPeerHistory,
    clock: state.clock,
    lastReceived: lastReceivedVotes(state),
  };
  return state.lacksCounter ? { ...status, lacksCounter: true } : status;
}

/**
 * Sends our status: at once when a view is suspected, left or entered, when this replica stops or
 * resumes voting, or when the epoch is over; else once per interval.
 */
export function sendStatus(state: SharedState, out: Outbox): void {
  const { lastStatus, view, requestedView, suspectedView } = state;
  const hasChanged =
    lastStatus === undefined ||
    lastStatus.view !== view ||
    lastStatus.requestedView !== requestedView ||
    lastStatus.suspectedView !== suspectedView ||
    // The others count the voters for their health, and before they accept a restart block.
    lastStatus.recovering !== state.recovering ||
    (lastStatus.lacksCounter === true) !== state.lacksCounter ||
    // The others wait for this before they begin the next epoch.
    (state.isEpochOver && lastStatus.certified !== state.certified);
  if (!hasChanged && state.ticks - state.lastStatusAt < statusInterval(state)) return;
  const message = currentStatus(state);
  state.lastStatus = message;
  state.lastStatusAt = state.ticks;
  out.push({ kind: 'multicast', message });
}

/** Every version answers the status of a starting replica at once. The second status corrects the first. */
export function askForStatus(state: SharedState, to: ReplicaId, out: Outbox): void {
  const message = currentStatus(state);
  out.push({ kind: 'send', to, message: { ...message, isAwaitingPeerHistory: true } });
  out.push({ kind: 'send', to, message });
}

/**
 * A replica that waits for a decision reports more often. A faulty primary may have left it out, and the others
 * may have decided long ago.
 */
function statusInterval(state: SharedState): number {
  const waitTicks = Math.max(2, Math.floor(timeoutTicks(state) / 7));
  const { statusTicks } = state.config;
  const { undecided, behindCheckpoint } = state.timers;
  return undecided + behindCheckpoint >= waitTicks ? Math.min(waitTicks, statusTicks) : statusTicks;
}

/**
 * True at most once per tick, if the sender of this status lacks a decision that this replica has known for a whole
 * tick. The protocol then tells it of its decisions at once.
 */
export function takeHelpTurn(state: SharedState, from: ReplicaId, { decided }: Status): boolean {
  const peer = state.peers[from]!;
  const slot = findSlot(state, decided + 1);
  const isMissed = slot?.decision !== undefined && state.ticks - slot.decidedAt >= 2;
  if (!isMissed || peer.helpedAt === state.ticks) return false;
  peer.helpedAt = state.ticks;
  return true;
}

/**
 * Once per status interval, returns the sender's status of one interval ago. The protocol then sends
 * what the sender lacks, if it has made no progress since.
 */
export function onStatus(
  state: SharedState,
  from: ReplicaId,
  status: Status,
  out: Outbox,
): Status | undefined {
  const peer = state.peers[from]!;
  if (status.isAwaitingPeerHistory) {
    // The answer must not ask in turn: two starting replicas would answer each other forever.
    out.push({
      kind: 'send',
      to: from,
      message: { ...currentStatus(state), isAwaitingPeerHistory: false },
    });
  }
  if (status.decided !== peer.status?.decided) peer.lagTicks = 0;
  peer.status = status;
  // Earlier versions report the clock 0 until their first tick.
  peer.clockOffset = status.clock === 0 ? 0 : status.clock - state.clock;
  peer.suspectedView = Math.max(peer.suspectedView, status.suspectedView);
  if (state.ticks - peer.checkedAt < state.config.statusTicks) return undefined;
  const { checkedStatus } = peer;
  peer.checkedStatus = status;
  peer.checkedAt = state.ticks;
  return checkedStatus;
}

/** The checkpoints that the other replica lacks, if none became stable there since `previous`. */
export function* missingCheckpoints(
  state: SharedState,
  previous: Status,
  status: Status,
): Generator<SharedMessage> {
  if (status.stable !== previous.stable) return;
  if (status.stable < state.newestCheckpoint.sequence) {
    yield { kind: 'stable-checkpoint', certificate: state.newestCheckpoint };
  }
  for (const own of state.checkpoints[state.config.self] ?? []) {
    if (
      own !== undefined &&
      own.sequence > Math.max(status.stable, state.newestCheckpoint.sequence)
    )
      yield own;
  }
}
