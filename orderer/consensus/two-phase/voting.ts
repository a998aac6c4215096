/**
 * Chooses the next call of the counter (protocol.md §3, §5). It follows from the state alone, so one call
 * covers all that became ready while the previous one was under way.
 */

import {
  type CounterVote,
  digestsMax,
  type Report,
  type VotingCall,
} from '../../../counter/interface.ts';
import { compareVotes } from '../../../counter/report.ts';
import { isNonVoting } from '../shared/rollback-check.ts';
import { findSlot, isSkipped, isViewActive, primaryOf } from '../shared/state.ts';
import { findGap } from './completeness.ts';
import type { Replica } from './state.ts';

/** A call, and the vote that the counter will have after it. The chain of that vote is complete. */
type NextCall = { readonly call: VotingCall; readonly vote: CounterVote };

export function findNextCall(state: Replica): NextCall | undefined {
  if (isNonVoting(state) || !state.isCounterRead) return undefined;
  if (isViewActive(state))
    return state.unvoted.length > 0 ? voteForProposals(state) : findAccept(state);
  const { own, requestedView: view, config } = state;
  if (own.view < view) return { call: { kind: 'leave', view }, vote: own };
  return primaryOf(state, view) === config.self ? findLead(state) : undefined;
}

function voteForProposals({ unvoted, view }: Replica): NextCall {
  const links = unvoted.length > digestsMax ? unvoted.slice(0, digestsMax) : unvoted;
  const { head, proposal } = links.at(-1)!;
  const call = { kind: 'propose', digests: links.map(({ digest }) => digest) } as const;
  return { call, vote: { votedView: view, sequence: proposal.sequence, head } };
}

/**
 * The highest vote of the view whose chain is complete, if it is above our own. A replica votes even for
 * what it has decided: a Byzantine replica may have given its vote to this one only.
 */
function findAccept(state: Replica): NextCall | undefined {
  if (isSkipped(state, state.view)) return undefined;
  let report: Report | undefined = state.highest;
  while (report !== undefined && compareVotes(report, state.own) > 0) {
    const gap = findGap(state, report);
    if (gap === undefined) return { call: { kind: 'accept', report }, vote: report };
    state.blockedSequences.add(gap);
    report = undefined;
    for (let sequence = gap - 1; sequence > state.decided && report === undefined; sequence--) {
      const lower = findSlot(state, sequence)?.report;
      if (lower?.votedView === state.view) report = lower;
    }
  }
  return undefined;
}

/**
 * Any quorum of the reports for the view is safe, and the view continues the highest vote among them.
 * So the lowest quorum comes first. A higher vote is never waited for: it may be that of a Byzantine
 * replica, whose links need not exist.
 */
function findLead(state: Replica): NextCall | undefined {
  const { requestedView: view, quorum, config } = state;
  // Only a Byzantine replica votes for a proposal in a view that the epoch skips.
  const isForbidden = ({ votedView, sequence }: Report): boolean =>
    isSkipped(state, votedView) && sequence > state.epochStart;
  const reports = state.reports
    .filter((report) => report.view === view && !isForbidden(report))
    .sort(compareVotes);
  for (let end = quorum; end <= reports.length; end++) {
    const { sequence, head } = reports[end - 1]!;
    if (findGap(state, reports[end - 1]!) !== undefined) continue;
    const call = { kind: 'lead', view, reports: reports.slice(end - quorum, end) } as const;
    return { call, vote: { votedView: view, sequence, head } };
  }
  const reason = reports.length < quorum ? 'too few replicas request it' : 'no chain is complete';
  config.trace?.('view not begun', { reason, view, requests: reports.length });
  return undefined;
}
