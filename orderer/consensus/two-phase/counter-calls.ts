/**
 * Calls the counter, and sends its reports (protocol.md §1). In `crash` the counter runs here, and its
 * state goes into the same journal write as the links. In `hybrid` a call is an effect, which waits for
 * that write: after a crash, a counter that is ahead of the journal would name a chain that no replica has.
 */

import { advance } from '../../../counter/counter.ts';
import {
  type CounterAnswer,
  type CounterVote,
  type Report,
  refusalCauses,
} from '../../../counter/interface.ts';
import { compareVotes } from '../../../counter/report.ts';
import { assert } from '../shared/invariants.ts';
import { beginRecovering } from '../shared/rollback-check.ts';
import { isChainJournalled, journalChain } from './journalling.ts';
import type { Effect } from './message.ts';
import { highestKnownSequence, recordReport } from './reports.ts';
import type { Replica } from './state.ts';
import { findNextCall } from './voting.ts';

/** Makes the next call, if one is due and none is under way. True if it has been answered already. */
export function callCounter(state: Replica, out: Effect[]): boolean {
  if (!state.isCounterRead && state.call === undefined && !state.recovering) {
    state.call = { type: 'report', vote: state.own };
    out.push({ kind: 'call-counter', call: { kind: 'report' } });
  }
  // Also while a call is under way: this notes what the next one lacks.
  const next = findNextCall(state);
  if (next === undefined || state.call !== undefined) return false;
  const { call, vote } = next;
  if (call.kind !== 'leave') beginVote(state, vote, out);
  if (call.kind === 'propose') state.unvoted.splice(0, call.digests.length);
  const { localCounter, self } = state.config;
  if (localCounter === undefined) {
    state.call = { type: call.kind, vote };
    out.push({ kind: 'call-counter', call });
    return false;
  }
  const position = advance(localCounter, state.own, call);
  assert(typeof position !== 'string', 'the core makes only calls that the counter allows');
  const { view, votedView, sequence, head } = position;
  const report = { replica: self, view, votedView, sequence, head, signature: '' };
  onOwnReport(state, report, call.kind === 'lead', out);
  return true;
}

function beginVote(state: Replica, vote: CounterVote, out: Effect[]): void {
  journalChain(state, vote, out);
  state.accepted = Math.max(state.accepted, vote.sequence);
}

export function onCounterAnswered(state: Replica, answer: CounterAnswer, out: Effect[]): void {
  const { call } = state;
  assert(call !== undefined, 'the counter answers only a call');
  state.call = undefined;
  if (state.recovering) return;
  state.counterFault = findCounterFault(state, answer, call.vote);
  if (state.counterFault === undefined && answer.kind === 'report') {
    if (!state.isCounterRead) state.accepted = Math.max(state.decided, highestKnownSequence(state));
    state.isCounterRead = true;
    onOwnReport(state, answer.report, call.type === 'lead', out);
    return;
  }
  beginRecovering(state, out);
  out.push({ kind: 'report', fault: { code: 'counter-unusable', replica: state.config.self } });
}

/** Why this replica cannot go on with its counter (protocol.md §7). */
function findCounterFault(
  state: Replica,
  answer: CounterAnswer,
  expected: CounterVote,
): string | undefined {
  if (answer.kind === 'refusal') return `the counter refused a call: ${refusalCauses[answer.code]}`;
  if (answer.kind !== 'report' || answer.report.replica !== state.config.self)
    return 'the counter did not answer with a report of this replica';
  const { report } = answer;
  if (report.view < state.own.view || compareVotes(report, state.own) < 0)
    return 'the counter has forgotten a vote';
  if (report.head === expected.head || isChainJournalled(state, report)) return undefined;
  return "the journal lacks the proposals of the counter's last vote";
}

function onOwnReport(state: Replica, report: Report, isLeading: boolean, out: Effect[]): void {
  const { own, view, config } = state;
  const message = { kind: 'report', report } as const;
  const changesView = report.view > own.view || report.votedView > own.votedView;
  if (changesView || config.localCounter !== undefined) {
    out.push({ kind: 'persist', record: { kind: changesView ? 'view' : 'vote', report } });
    out.push({ kind: 'multicast', message });
  } else out.push({ kind: 'multicast', message, early: true });
  recordOwnReport(state, report);
  if (isLeading && report.votedView > view) {
    state.restoredView = -1;
    state.proposed = report.sequence;
    state.proposedHead = report.head;
  }
}

/** A restart applies the last report in its journal with this, too. */
export function recordOwnReport(state: Replica, report: Report): void {
  state.own = report;
  state.requestedView = Math.max(state.requestedView, report.view);
  recordReport(state, report);
  if (report.votedView === state.view) state.accepted = Math.max(state.accepted, report.sequence);
}
