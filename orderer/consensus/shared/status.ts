/**
 * Status messages, and retransmission (protocol.md §7). Each replica sends its status periodically.
 * A receiver that sees no progress since the last status sends the messages that the other replica
 * lacks. There is no other retransmission.
 */

import { advance } from '../pbft/advance.ts';
import type { Effect } from '../pbft/effect.ts';
import type { Message, Status } from '../pbft/message.ts';
import { boardOf, findSlot } from '../pbft/slot.ts';
import { isViewActive, type Peer, type Replica } from '../pbft/state.ts';
import type { ReplicaId, Sequence, View } from '../types.ts';
import { lastReceivedVotes } from './rollback-check.ts';

function currentStatus(state: Replica): Status {
  return {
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
}

/**
 * Sends our status: at once when a view is suspected, left or entered, or the epoch is over; else
 * once per interval.
 */
export function sendStatus(state: Replica, out: Effect[]): void {
  const { lastStatus, view, requestedView, suspectedView } = state;
  const hasChanged =
    lastStatus === undefined ||
    lastStatus.view !== view ||
    lastStatus.requestedView !== requestedView ||
    lastStatus.suspectedView !== suspectedView ||
    // The others wait for this before they begin the next epoch.
    (state.isEpochOver && lastStatus.certified !== state.certified);
  if (!hasChanged && state.ticks - state.lastStatusAt < state.config.statusTicks) return;
  const message = currentStatus(state);
  state.lastStatus = message;
  state.lastStatusAt = state.ticks;
  out.push({ kind: 'multicast', message });
}

export function onStatus(state: Replica, from: ReplicaId, status: Status, out: Effect[]): void {
  const peer = state.peers[from] as Peer;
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
  peer.requestedView = Math.max(peer.requestedView, status.requestedView);
  peer.suspectedView = status.suspectedView;
  if (state.ticks - peer.checkedAt < state.config.statusTicks) return;
  const { checkedStatus } = peer;
  peer.checkedStatus = status;
  peer.checkedAt = state.ticks;
  if (checkedStatus === undefined) return;
  for (const message of missingMessages(state, checkedStatus, status)) {
    out.push({ kind: 'send', to: from, message });
  }
  if (status.decided === checkedStatus.decided) sendWithheldCommits(state, checkedStatus, out);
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
  if (status.stable === previous.stable) {
    if (status.stable < state.newestCheckpoint.sequence) {
      yield { kind: 'stable-checkpoint', certificate: state.newestCheckpoint };
    }
    for (const own of state.checkpoints[self] ?? []) {
      if (
        own !== undefined &&
        own.sequence > Math.max(status.stable, state.newestCheckpoint.sequence)
      )
        yield own;
    }
  }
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
