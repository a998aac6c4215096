/**
 * The state with which a replica enters an epoch, or continues it after a restart (protocol.md §7). The
 * journal gives back the links, the proofs and the last report. The decisions follow from them.
 *
 * A primary proposes only in view 0 of an empty journal, and in a view that it has begun since its start, because it
 * may have sent proposals without a record. The process can also end between the journal and the counter. So the
 * chain of the counter's last vote stays in the journal until a stable checkpoint covers it.
 */

import { firstPosition } from '../../../counter/counter.ts';
import type { Report } from '../../../counter/interface.ts';
import { compareVotes } from '../../../counter/report.ts';
import type { Start } from '../interface.ts';
import { applyCommonRecord, initialSharedState, listOf } from '../shared/initial-state.ts';
import { suspicionRecords } from '../shared/synchronizer.ts';
import type { CheckpointCertificate, Digest, ReplicaId } from '../types.ts';
import { recordOwnReport } from './counter-calls.ts';
import { adoptProof, proofOf } from './deciding.ts';
import { markJournalled } from './journalling.ts';
import { addLink } from './links.ts';
import type { CoreRecord } from './message.ts';
import { recordReport } from './reports.ts';
import type { CoreConfig, Replica, Slot } from './state.ts';

/** `id`: that of the epoch, which is the head before its first proposal. */
function initialState(config: CoreConfig, id: Digest, certificate: CheckpointCertificate): Replica {
  const { sequence } = certificate;
  const first = firstPosition({ id, sequence });
  // Such a report has no signature. It decides nothing and requests no view, so it is never needed.
  const firstReport = (replica: ReplicaId): Report => ({ replica, ...first, signature: '' });
  return {
    own: firstReport(config.self),
    isCounterRead: config.localCounter !== undefined,
    call: undefined,
    counterFault: undefined,
    reports: Array.from({ length: config.n }, (_, replica) => firstReport(replica)),
    signatureChecks: listOf(config.n, () => 0),
    highest: firstReport(0),
    proof: { votedView: 0, sequence, head: id, reports: [] },
    lastDecision: undefined,
    journalledProof: sequence,
    journalledDecisions: sequence,
    proposedHead: id,
    unvoted: [],
    newestProposal: undefined,
    missingLinks: new Map(),
    linksWithoutPayload: new Map(),
    requestedHeads: new Set(),
    ...initialSharedState<CoreConfig, Slot>(config, certificate),
  };
}

/** Without records this is a first start, or a journal that was rolled back to one. */
export function restore(config: CoreConfig, id: Digest, start: Start<CoreRecord>): Replica {
  const state = initialState(config, id, start.certificate);
  const { records } = start;
  state.clock = start.clock;
  state.recovering = records === undefined;
  if (records === undefined) return state;
  state.isAwaitingPeerHistory = state.quorum > 1;
  state.isCheckingChains = start.isCheckingChains;
  if (records.length === 0) return state;
  let own: Report | undefined;
  for (const record of records) {
    if (record.kind === 'view' || record.kind === 'vote') own = record.report;
    else applyRecord(state, record);
  }
  // In `hybrid` a proof may have a later own report. A counter that is behind it has been rolled back.
  const proven = state.proof.reports.find(({ replica }) => replica === config.self);
  if (proven !== undefined && compareVotes(proven, own ?? state.own) > 0) own = proven;
  // The own report comes first: entering a view removes links, except those of its chain.
  if (own !== undefined) recordOwnReport(state, own);
  for (const report of state.proof.reports)
    if (report.replica !== config.self) recordReport(state, report);
  // Proposals in this view may have been sent without a record: do not propose there again.
  state.restoredView = state.view;
  // Until the counter has answered, any link in the journal may have its vote, and a certified block.
  if (!state.isCounterRead && !state.recovering)
    state.accepted = Math.max(state.accepted, state.lastVoted);
  // In `hybrid` the answer of the counter is sent instead.
  state.shouldResend = state.isCounterRead && !state.recovering;
  return state;
}

function applyRecord(state: Replica, record: Exclude<CoreRecord, { kind: 'view' | 'vote' }>): void {
  switch (record.kind) {
    case 'link': {
      const link = addLink(state, record.link);
      if (link === undefined) return;
      markJournalled(state, link);
      link.isRestored = state.config.localCounter === undefined;
      return;
    }
    case 'proof':
      adoptProof(state, proofOf(record.reports));
      state.journalledProof = state.proof.sequence;
      return;
    default:
      applyCommonRecord(state, record);
  }
}

/**
 * The records to write again before the journal is trimmed. Links and proofs above the checkpoint stay
 * in the journal by their sequences.
 */
export function retainedRecords(state: Replica): readonly CoreRecord[] {
  if (state.recovering) return [{ kind: 'recovering' }];
  return [{ kind: 'view', report: state.own }, ...suspicionRecords(state)];
}
