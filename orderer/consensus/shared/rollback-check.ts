/**
 * Detects a journal that was rolled back, for example by restoring an old copy of its folder
 * (pbft/protocol.md §9). Such a journal is intact, but later votes are missing. After a start a replica
 * therefore asks the others for the last votes that they received from it, and does not vote until
 * a quorum has answered. If the others were restored, too, they do not know: so the orderer also reads
 * the chains of all others that respond.
 */
import type { View } from '../types.ts';
import type { LastReceived, Outbox } from './message.ts';
import type { SharedState } from './state.ts';

/** By replica: the highest view-change and vote received from it. Sent to all in `status`. */
export function lastReceivedVotes(state: SharedState): LastReceived[] {
  return state.peers.map(({ lastViewChange: view, lastVoted: sequence }) => ({ view, sequence }));
}

/** True if this replica may neither vote nor request a view change. */
export function isNonVoting({ recovering, isAwaitingPeerHistory }: SharedState): boolean {
  return recovering || isAwaitingPeerHistory;
}

/** The reason for `isNonVoting`, for logs. */
export function nonVotingReason(state: SharedState): string | undefined {
  if (state.recovering) return 'this replica may have forgotten votes';
  if (!state.isAwaitingPeerHistory) return undefined;
  return state.isCheckingChains
    ? 'the chains of the other replicas are being read'
    : 'too few replicas reported our last votes';
}

/**
 * After a start: compares our state with the votes that others received from us. Returns true at
 * the moment from which this replica may vote: a quorum, itself included, has answered, fewer than
 * b+1 received a later vote, and the chains of the others were read. `lastView`: the highest view
 * that this replica remembers to have requested.
 */
export function checkForRollback(state: SharedState, lastView: View, out: Outbox): boolean {
  if (!state.isAwaitingPeerHistory) return false;
  const { config, peers, quorum, lastVoted } = state;
  const reports = peers.flatMap(({ status }) => status?.lastReceived[config.self] ?? []);
  if (reports.length + 1 < quorum) return false;
  const newer = reports.filter(({ view, sequence }) => view > lastView || sequence > lastVoted);
  if (newer.length > config.b) {
    recoverFromOldCopy(state, out);
    return false;
  }
  if (state.isCheckingChains) return false;
  state.isAwaitingPeerHistory = false;
  return !state.recovering;
}

export function onChainsChecked(state: SharedState, isOldCopy: boolean, out: Outbox): void {
  state.isCheckingChains = false;
  if (isOldCopy) recoverFromOldCopy(state, out);
}

/** This replica has forgotten votes: it follows the others, and does not vote. */
function recoverFromOldCopy(state: SharedState, out: Outbox): void {
  if (beginRecovering(state, out))
    out.push({ kind: 'report', fault: { code: 'old-copy', replica: state.config.self } });
}

/** Ends this replica's votes in this epoch, also after a restart. False if they had ended before. */
export function beginRecovering(state: SharedState, out: Outbox): boolean {
  state.isAwaitingPeerHistory = false;
  if (state.recovering) return false;
  state.recovering = true;
  out.push({ kind: 'persist', record: { kind: 'recovering' } });
  return true;
}
