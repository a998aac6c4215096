/** The shared state with which a replica enters an epoch, and what a restart restores of it. */

import type { ReplicaConfig } from '../config.ts';
import type { CommonRecord } from '../effect.ts';
import type { CheckpointCertificate } from '../types.ts';
import { raiseLowWatermark } from './checkpoint.ts';
import type { SharedSlot, SharedState } from './state.ts';

/** `certificate`: the checkpoint of ledger and channel state; sequence 0 for a new channel. */
export function initialSharedState<Config extends ReplicaConfig, Slot extends SharedSlot>(
  config: Config,
  certificate: CheckpointCertificate,
): SharedState<Slot> & { readonly config: Config } {
  const { n, window, checkpointInterval } = config;
  const { sequence } = certificate;
  const none = (): undefined => undefined;
  return {
    config,
    quorum: config.quorum,
    weakQuorum: config.f + 1,
    epochStart: sequence,
    isEpochOver: false,
    recovering: false,
    isAwaitingPeerHistory: false,
    isCheckingChains: false,
    lacksCounter: false,
    lastVoted: sequence,
    view: 0,
    requestedView: 0,
    suspectedView: (config.firstView ?? 0) - 1,
    suspicionCause: undefined,
    restoredView: -1,
    slots: listOf(window, none),
    pool: { batches: new Map(), waitingByOrigin: listOf(n, () => []), nextOrigin: 0 },
    blockedSequences: new Set(),
    lowWatermark: sequence,
    stableCheckpoint: certificate,
    newestCheckpoint: certificate,
    accepted: sequence,
    proposed: sequence,
    decided: sequence,
    assembled: sequence,
    certified: sequence,
    agreedTime: 0,
    uncertifiedBytes: 0,
    speedLimit: { ticksLeft: 0, above: 0, usedBlocks: 0, passedBlocks: 0 },
    pendingCheckpoints: [],
    checkpoints: listOf(n, () => listOf(window / checkpointInterval, none)),
    transferTarget: 0,
    peers: listOf(n, () => ({
      status: undefined,
      lastVoted: 0,
      lastViewChange: 0,
      requestedView: 0,
      suspectedView: -1,
      clockOffset: 0,
      connected: false,
      wasConnected: false,
      checkedStatus: undefined,
      checkedAt: 0,
      helpedAt: 0,
      lagTicks: 0,
      nullRequestsAt: Number.NEGATIVE_INFINITY,
      viewChangesSent: 0,
      proposalsSent: 0,
      proposalsSentTo: 0,
    })),
    ticks: 0,
    elapsedTicks: 0,
    clock: 0,
    timers: {
      doublings: 0,
      effectiveSequences: 0,
      measuredTimeout: 0,
      oldestDue: 0,
      undecided: 0,
      primaryLost: 0,
      unsuspected: 0,
      viewChange: 0,
      behindCheckpoint: 0,
      quorumConnected: 0,
      slowPrimary: 0,
    },
    nullRequestsTo: 0,
    proposedAt: 0,
    awaitedEnvelopes: 0,
    turnout: { largest: 0, limitedTo: 0 },
    lastStatus: undefined,
    lastStatusAt: 0,
    shouldResend: false,
  };
}

export function listOf<T>(length: number, make: () => T): T[] {
  return Array.from({ length }, make);
}

/** Applies a journal record after a restart. */
export function applyCommonRecord(state: SharedState, record: CommonRecord): void {
  if (record.kind === 'recovering') {
    state.recovering = true;
    state.isAwaitingPeerHistory = false;
    return;
  }
  if (record.kind === 'suspicion') {
    state.suspectedView = Math.max(state.suspectedView, record.view);
    return;
  }
  const { certificate } = record;
  const { sequence } = certificate;
  if (sequence <= state.lowWatermark) return;
  state.decided = sequence;
  state.assembled = sequence;
  state.certified = sequence;
  state.accepted = Math.max(state.accepted, sequence);
  state.lastVoted = Math.max(state.lastVoted, sequence);
  state.newestCheckpoint = certificate;
  raiseLowWatermark(state, certificate);
}
