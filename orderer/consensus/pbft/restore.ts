/**
 * Restores a replica from its journal after a restart (protocol.md §9). The records, applied in the
 * order in which they were written, give back every vote and every view-change. Decisions are not
 * journalled: other replicas send them again.
 */

import type { JournalledOrder } from '../interface.ts';
import { applyCommonRecord, initialSharedState, listOf } from '../shared/initial-state.ts';
import { assert } from '../shared/invariants.ts';
import { findSlot } from '../shared/state.ts';
import { suspicionRecords } from '../shared/synchronizer.ts';
import type { CheckpointCertificate, Digest, Proposal, Sequence } from '../types.ts';
import { recordPrepared } from './commit.ts';
import type { CoreRecord, NewView, ViewChange } from './message.ts';
import { installView } from './new-view.ts';
import { recordPrePrepared } from './prepare.ts';
import { getOrCreateSlot } from './slot.ts';
import type { CoreConfig, Replica, Slot } from './state.ts';
import { computeViewStart } from './view-start.ts';

/** The state with which a replica enters an epoch. `certificate` has the sequence 0 in a new channel. */
export function initialState(
  config: CoreConfig,
  { certificate }: { readonly certificate: CheckpointCertificate },
): Replica {
  const { n, window } = config;
  const { sequence } = certificate;
  const none = (): undefined => undefined;
  return {
    lastLearned: sequence,
    newView: undefined,
    evidence: [],
    chosenAbove: 0,
    chosenTo: 0,
    viewChanges: listOf(n, none),
    newViews: listOf(n, none),
    newViewRejectedAt: listOf(n, () => -1),
    viewChangeRequestAt: listOf(n, () => 0),
    referencedViewChanges: new Map(),
    draft: undefined,
    boards: listOf(window, () => ({
      prePrepares: listOf(n, none),
      prepares: listOf(n, none),
      commits: listOf(n, none),
    })),
    fastPath: { isFaster: false, lateTicks: 0, pausedTo: 0, decisions: 0 },
    ...initialSharedState<CoreConfig, Slot>(config, certificate),
  };
}

/**
 * `certificate`: the checkpoint of ledger and channel state, unless the records contain a later
 * stable one. Without records this is a first start, or a journal that was rolled back to one
 * (`rollback-check.ts`). `isCheckingChains`: the input `chains-checked` will follow, and this replica
 * does not vote before it.
 */
export function restore(
  config: CoreConfig,
  records: readonly CoreRecord[],
  start: { readonly certificate: CheckpointCertificate; readonly isCheckingChains?: boolean },
): Replica {
  const state = initialState(config, start);
  state.isAwaitingPeerHistory = state.quorum > 1;
  state.isCheckingChains = start.isCheckingChains === true;
  if (records.length === 0) return state;
  const messages = records.flatMap((record) => (record.kind === 'view' ? [record.message] : []));
  // Collect all view-changes first: when the journal is trimmed, they may be written again behind
  // their new-view.
  const viewChanges = new Map<Digest, ViewChange>();
  for (const message of messages) {
    if (message.kind === 'view-change')
      viewChanges.set(config.digests.viewChange(message), message);
  }
  for (const record of records) applyRecord(state, record, viewChanges);
  const hasEnteredAll = messages.every(
    ({ kind, view }) => kind === 'view-change' || view <= state.view,
  );
  assert(hasEnteredAll, 'the journal holds the view-changes of every new-view');
  // Proposals in this view may have been sent without a record: do not propose there again.
  state.restoredView = state.view;
  state.shouldResend = true;
  return state;
}

function applyRecord(
  state: Replica,
  record: CoreRecord,
  viewChanges: ReadonlyMap<Digest, ViewChange>,
): void {
  switch (record.kind) {
    case 'pre-prepared':
      applyPrePrepared(state, record);
      return;
    case 'prepared': {
      const { view, sequence, digest } = record;
      const slot = getOrCreateSlot(state, sequence);
      if (slot === undefined) return;
      recordPrepared(slot, view, digest);
      const vote = { kind: 'commit', view, sequence, digest } as const;
      slot.board.commits[state.config.self] = vote;
      return;
    }
    case 'view': {
      const { message } = record;
      if (message.kind === 'new-view') applyNewView(state, message, viewChanges);
      else applyViewChange(state, message);
      return;
    }
    case 'learned': {
      state.lastLearned = Math.max(state.lastLearned, record.sequence);
      const slot = record.proposal && getOrCreateSlot(state, record.sequence);
      if (slot !== undefined) slot.learned = record.proposal;
      return;
    }
    default:
      applyCommonRecord(state, record);
  }
}

function applyPrePrepared(
  state: Replica,
  { view, proposal, digest }: Extract<CoreRecord, { kind: 'pre-prepared' }>,
): void {
  const { sequence } = proposal;
  const slot = getOrCreateSlot(state, sequence);
  if (slot === undefined) return;
  recordPrePrepared(slot, view, digest, proposal);
  slot.accepted = digest;
  slot.acceptedView = view;
  state.accepted = Math.max(state.accepted, sequence);
  state.lastVoted = Math.max(state.lastVoted, sequence);
  state.agreedTime = Math.max(state.agreedTime, proposal.time);
  const vote = { kind: 'prepare', view, sequence, digest } as const;
  slot.board.prepares[state.config.self] = vote;
}

function applyViewChange(state: Replica, message: ViewChange): void {
  if (message.from !== state.config.self || message.view <= state.requestedView) return;
  const digest = state.config.digests.viewChange(message);
  state.requestedView = message.view;
  state.viewChanges[message.from] = { message, digest };
  const own = state.peers[message.from]!;
  own.requestedView = message.view;
  own.lastViewChange = message.view;
}

function applyNewView(
  state: Replica,
  message: NewView,
  viewChanges: ReadonlyMap<Digest, ViewChange>,
): void {
  // A new-view is written again whenever the journal is trimmed.
  if (message.view <= state.view) return;
  const evidence = message.viewChanges.flatMap(({ digest }) => viewChanges.get(digest) ?? []);
  // Evidence that was trimmed and not written again belongs to a view that is over: a later one
  // follows.
  if (evidence.length < message.viewChanges.length) return;
  const start = computeViewStart(state.config, evidence);
  assert(start !== undefined, 'a journalled new-view is valid');
  // It may also be written again behind our own view-change for a later view, which remains valid.
  const requestedView = Math.max(state.requestedView, message.view);
  state.requestedView = message.view;
  installView(state, message, evidence, start);
  state.requestedView = requestedView;
  state.peers[state.config.self]!.requestedView = requestedView;
}

/**
 * The records to write again before the journal is trimmed: the current view with its evidence, the
 * requested view, the suspicion, and whether this replica is recovering.
 */
export function retainedRecords(state: Replica): readonly CoreRecord[] {
  const records: CoreRecord[] = state.recovering ? [{ kind: 'recovering' }] : [];
  for (const message of state.evidence) records.push({ kind: 'view', message });
  if (state.newView !== undefined) records.push({ kind: 'view', message: state.newView });
  const own = state.viewChanges[state.config.self]?.message;
  if (own !== undefined && own.view > state.view) records.push({ kind: 'view', message: own });
  return [...records, ...suspicionRecords(state)];
}

/** What the votes and decisions of this replica say about the order, for an operator's restart (protocol.md §9). */
export function journalledOrder(state: Replica, above: Sequence): JournalledOrder {
  const proposals: Proposal[] = [];
  const last = Math.max(state.decided, state.lastVoted, state.lastLearned);
  let why: string | undefined;
  for (let sequence = above + 1; sequence <= last; sequence++) {
    const slot = findSlot(state, sequence);
    const proposal = slot && likeliestProposal(slot);
    if (proposal !== undefined) proposals.push(proposal);
    else if (sequence <= state.lastLearned)
      why ??= `an earlier version has decided sequence ${sequence} without journalling its proposal`;
  }
  const doubt = why === undefined ? undefined : { why, proposals: [] };
  return { proposals, decided: state.decided, chainView: undefined, doubt };
}

/** A replica journals each decision that is not its last vote. So this is the decision, if it knew one. */
function likeliestProposal(slot: Slot): Proposal | undefined {
  const digest = slot.decided ?? slot.prePrepared[0]?.digest;
  return slot.decision ?? slot.learned ?? slot.proposals.get(digest ?? '');
}
