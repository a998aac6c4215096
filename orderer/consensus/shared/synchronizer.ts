/**
 * Decides when a replica leaves its view. This is the synchronizer of Bravo, Chockler and Gotsman (Liveness and
 * Latency of Byzantine State-Machine Replication, DISC 2022), and pbft/protocol.md §8 has its proof. To suspect view v
 * is their wish for view v+1: it covers all lower views, it is repeated in every status, and it is never withdrawn.
 * A replica that suspects its view continues to vote there.
 */

import type { CommonRecord } from '../effect.ts';
import type { View } from '../types.ts';
import type { Outbox } from './message.ts';
import { nthHighest } from './quorum.ts';
import { isNonVoting } from './rollback-check.ts';
import {
  isViewActive,
  type Peer,
  primaryOf,
  type SharedState,
  type SuspicionCause,
} from './state.ts';
import { isRequestedByQuorum } from './views.ts';

/**
 * The record is durable before a status tells of the suspicion. Another replica may leave the view because of it, and
 * would stay outside for ever if this one forgot it in a restart.
 */
export function suspect(state: SharedState, view: View, cause: SuspicionCause, out: Outbox): void {
  state.timers.unsuspected = 0;
  state.suspicionCause ??= cause;
  if (view <= state.suspectedView) return;
  state.suspectedView = view;
  state.suspicionCause = cause;
  for (const record of suspicionRecords(state)) out.push({ kind: 'persist', record });
}

/** What the journal must keep of the suspicion. `recordKinds.suspicion` says why that needs `strictBlocks`. */
export function suspicionRecords({
  config,
  suspectedView,
  requestedView,
}: SharedState): CommonRecord[] {
  const isNeeded = config.strictBlocks === true && suspectedView >= requestedView;
  return isNeeded ? [{ kind: 'suspicion', view: suspectedView }] : [];
}

/** Call when a suspicion or a request may have changed. Returns the view to request, if this one has ended. */
export function synchronize(state: SharedState, out: Outbox): View | undefined {
  const { config, peers, requestedView } = state;
  if (
    state.suspectedView < requestedView &&
    !peers.some((peer) => suspicionOf(peer) >= requestedView)
  )
    return undefined;

  // One of b+1 replicas is correct, so a quorum has suspected the view before the one that they request.
  const joined = nthHighest(
    peers.map((peer) => peer.requestedView),
    config.b + 1,
  );
  if (joined > requestedView && !isNonVoting(state)) return joined;

  if (hasPrimaryGivenUp(state)) suspect(state, requestedView, 'the primary has given up', out);
  const relayed = viewSuspectedBy(state, state.weakQuorum);
  if (relayed >= requestedView) suspect(state, relayed, 'others suspect the primary', out);
  const ended = viewSuspectedBy(state, state.quorum);
  return ended >= requestedView ? ended + 1 : undefined;
}

/** A replica that requests a view suspects all views before it. */
function suspicionOf({ suspectedView, requestedView }: Peer | SharedState): View {
  return Math.max(suspectedView, requestedView - 1);
}

/** The highest view that this many replicas suspect, or −1. */
function viewSuspectedBy(state: SharedState, count: number): View {
  const { peers, config } = state;
  const views = peers.map((peer, replica) => suspicionOf(replica === config.self ? state : peer));
  return nthHighest(views, count);
}

/** The word of a primary counts for its own view, which it could end by silence as well. */
function hasPrimaryGivenUp(state: SharedState): boolean {
  const { peers, requestedView } = state;
  if (!isViewActive(state) && !isRequestedByQuorum(state)) return false;
  return suspicionOf(peers[primaryOf(state, requestedView)]!) >= requestedView;
}
