/** Sends a replica the reports and the proof that it lacks, according to its status (protocol.md §6). */

import type { Report } from '../../../counter/interface.ts';
import { compareVotes } from '../../../counter/report.ts';
import type { Status } from '../shared/message.ts';
import { isViewActive } from '../shared/state.ts';
import { missingCheckpoints, takeHelpTurn } from '../shared/status.ts';
import type { ReplicaId } from '../types.ts';
import type { Effect, Message } from './message.ts';
import type { Replica } from './state.ts';

/** `previous`: as `onStatus` returned it. */
export function retransmit(
  state: Replica,
  to: ReplicaId,
  previous: Status | undefined,
  status: Status,
  out: Effect[],
): void {
  const { reports } = state.proof;
  const isStuck = status.decided === previous?.decided;
  if (!isStuck && reports.length > 0 && takeHelpTurn(state, to, status))
    out.push({ kind: 'send', to, message: { kind: 'proof', reports } });
  if (previous === undefined) return;
  for (const message of missingMessages(state, to, previous, status))
    out.push({ kind: 'send', to, message });
}

function* missingMessages(
  state: Replica,
  to: ReplicaId,
  previous: Status,
  status: Status,
): Generator<Message> {
  const { own, proof, config } = state;
  yield* missingCheckpoints(state, previous, status);
  const isStuck = status.decided === previous.decided;
  // This replica may be the only correct one that knows the decision.
  if (isStuck && status.decided < proof.sequence && proof.reports.length > 0)
    yield { kind: 'proof', reports: proof.reports };
  const isUndecided = ({ votedView, sequence }: Report): boolean =>
    isStuck && votedView >= status.view && sequence > Math.max(status.decided, proof.sequence);
  const lacksOwn = own.view > (status.lastReceived[config.self]?.view ?? 0) || isUndecided(own);
  if (lacksOwn) yield { kind: 'report', report: own };
  // A Byzantine replica may have helped only this one to go from view to view. The reports that took it
  // there let the other replica join at once, instead of waiting for the timeout of each view.
  for (const report of isViewActive(state) ? [] : state.reports) {
    const isOfThird = report !== own && report.replica !== to;
    if (isOfThird && Math.min(report.view, state.requestedView) > status.requestedView)
      yield { kind: 'report', report };
  }
  // Not `state.highest`, which may stand for a proposal.
  const highest = state.reports.reduce((a, b) => (compareVotes(b, a) > 0 ? b : a), own);
  const lacksHighest = highest.votedView > status.view || isUndecided(highest);
  if (lacksHighest && !(lacksOwn && highest === own)) yield { kind: 'report', report: highest };
}
