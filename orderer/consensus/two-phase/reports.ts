/**
 * Records the reports of all counters (protocol.md §3–§5). A report is a vote, a request for a view, and
 * the evidence that the view of its vote has begun.
 *
 * A signature is verified only if the report can change the state. Besides new votes in the window, each peer can
 * cause 16 verifications in a tick, and none after an invalid one.
 */

import type { CounterVote, Report } from '../../../counter/interface.ts';
import { compareVotes } from '../../../counter/report.ts';
import { isInWindow } from '../shared/state.ts';
import { beginView } from '../shared/views.ts';
import type { ReplicaId, Sequence } from '../types.ts';
import { findGap } from './completeness.ts';
import { adoptProof, countVotes, proofOf } from './deciding.ts';
import { getOrCreateSlot, removeAbandonedLinks } from './links.ts';
import type { Effect } from './message.ts';
import type { Replica } from './state.ts';

/**
 * Signatures that a peer can have verified in one tick, besides those of new votes in the window. A
 * correct replica sends again what is dropped (protocol.md §6).
 */
const signatureChecksMax = 16;

/** Handles a report from another replica, which may have forwarded it. */
export function onReport(state: Replica, from: ReplicaId, report: Report, out: Effect[]): void {
  const { replica, votedView, sequence } = report;
  const known = state.reports[replica];
  if (known === undefined || replica === state.config.self) return;
  const peer = state.peers[replica]!;
  if (replica === from) peer.lastVoted = Math.max(peer.lastVoted, sequence);
  const isNewVote = compareVotes(report, known) > 0;
  const isNeeded = sequence > state.proof.sequence || compareVotes(report, state.highest) > 0;
  if (report.view > known.view || (isNewVote && isNeeded)) {
    const isFree = isNewVote && votedView === state.view && isInWindow(state, sequence);
    if (areAuthentic(state, from, [report], isFree, out)) recordReport(state, report);
  } else if (isConflict(report, state.highest) && areAuthentic(state, from, [report], false, out)) {
    // A counter was copied or rolled back. The verification has kept the report as evidence.
    out.push({ kind: 'report', fault: { code: 'conflicting-vote', view: votedView, sequence } });
  }
}

function isConflict(a: CounterVote, b: CounterVote): boolean {
  return compareVotes(a, b) === 0 && a.head !== b.head;
}

/** Handles a proof that another replica has forwarded. It counts in any view. */
export function onProof(
  state: Replica,
  from: ReplicaId,
  reports: readonly Report[],
  out: Effect[],
): void {
  const { config, quorum } = state;
  const isWellFormed = reports.every(
    ({ replica, votedView }, index) =>
      replica < config.n &&
      replica > (reports[index - 1]?.replica ?? -1) &&
      votedView === reports[0]?.votedView,
  );
  if (!isWellFormed || reports.length < quorum) {
    out.push({ kind: 'report', fault: { code: 'bad-proof', replica: from } });
    return;
  }
  const proof = proofOf(reports);
  if (proof.sequence <= state.proof.sequence || !areAuthentic(state, from, reports, false, out))
    return;
  adoptProof(state, proof);
  for (const report of reports) if (report.replica !== config.self) recordReport(state, report);
}

/** False also if the sender has used up its verifications. An invalid signature uses up all. */
function areAuthentic(
  state: Replica,
  from: ReplicaId,
  reports: readonly Report[],
  isFree: boolean,
  out: Effect[],
): boolean {
  const { config, signatureChecks } = state;
  if (config.localCounter !== undefined) return true;
  const checks = signatureChecks[from]!;
  if (checks >= signatureChecksMax) {
    config.trace?.('report ignored', { reason: 'too many signatures in one tick', replica: from });
    return false;
  }
  if (!isFree) signatureChecks[from] = checks + reports.length;
  if (reports.every(config.isAuthentic)) return true;
  signatureChecks[from] = signatureChecksMax;
  out.push({ kind: 'report', fault: { code: 'bad-report', replica: from } });
  return false;
}

/** Call for an authentic report of any replica, this one included. */
export function recordReport(state: Replica, report: Report): void {
  const { replica, view } = report;
  const known = state.reports[replica]!;
  if (view <= known.view && compareVotes(report, known) <= 0) return;
  state.reports[replica] = report;
  const peer = state.peers[replica]!;
  peer.lastViewChange = Math.max(peer.lastViewChange, view);
  peer.requestedView = Math.max(peer.requestedView, view);
  countVotes(state, report.votedView);
  recordVote(state, report);
}

/** Notes a vote that this replica may accept, and enters its view if that is new. */
export function recordVote(state: Replica, report: Report): void {
  if (report.votedView < state.view) return;
  const slot = getOrCreateSlot(state, report.sequence);
  if (slot !== undefined) slot.report = report;
  if (compareVotes(report, state.highest) > 0) state.highest = report;
  if (report.votedView > state.view) enterView(state, report);
}

/** The end of the view's chain. It is limited to the window, because it may be a mere claim. */
export function highestKnownSequence({ highest, lowWatermark, config }: Replica): Sequence {
  return Math.min(highest.sequence, lowWatermark + config.window);
}

/** A replica that has requested a higher view enters this one too. It follows, and does not vote. */
function enterView(state: Replica, vote: CounterVote): void {
  beginView(state, vote.votedView, highestKnownSequence(state));
  // A primary proposes only in a view that it has begun since its start (`counter-calls.ts`).
  state.restoredView = state.view;
  state.unvoted = [];
  state.newestProposal = undefined;
  removeAbandonedLinks(state);
  // This assigns the batches of the inherited chain, so that they are not proposed again.
  findGap(state, vote);
}
