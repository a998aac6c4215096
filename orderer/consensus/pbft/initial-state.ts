/** The state with which a replica enters an epoch. A restart uses `restore.ts`. */

import type { CheckpointCertificate } from '../types.ts';
import type { CoreConfig } from './config.ts';
import type { Replica } from './state.ts';

/** `certificate`: the checkpoint of ledger and channel state; sequence 0 for a new channel. */
export function initialState(
  config: CoreConfig,
  { certificate }: { readonly certificate: CheckpointCertificate },
): Replica {
  const { n, window, checkpointInterval, viewTimeoutTicks } = config;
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
    lastVoted: sequence,
    lastLearned: sequence,
    view: 0,
    requestedView: 0,
    suspectedView: -1,
    suspicionCause: undefined,
    restoredView: -1,
    newView: undefined,
    evidence: [],
    chosenAbove: 0,
    chosenTo: 0,
    viewChanges: listOf(n, none),
    newViews: listOf(n, none),
    referencedViewChanges: new Map(),
    draftedView: 0,
    boards: listOf(window, () => ({
      prePrepares: listOf(n, none),
      prepares: listOf(n, none),
      commits: listOf(n, none),
    })),
    slots: listOf(window, none),
    pool: { batches: new Map(), waitingByOrigin: listOf(n, () => []), nextOrigin: 0 },
    fairness: listOf(n, () => ({
      waitingTicks: 0,
      highestOrdered: undefined,
      overtakenTicks: 0,
      comparedAbove: 0,
      surplus: listOf(n, () => 0),
    })),
    blockedSequences: new Set(),
    lowWatermark: sequence,
    stableCheckpoint: certificate,
    newestCheckpoint: certificate,
    accepted: sequence,
    proposed: sequence,
    decided: sequence,
    assembled: sequence,
    certified: sequence,
    lastEffective: sequence,
    agreedTime: 0,
    uncertifiedBytes: 0,
    pendingCheckpoints: [],
    checkpoints: listOf(n, () => listOf(window / checkpointInterval, none)),
    transferTarget: 0,
    peers: listOf(n, () => ({
      status: undefined,
      lastVoted: 0,
      requestedView: 0,
      suspectedView: -1,
      higherViewTicks: 0,
      joinCount: 0,
      clockOffset: 0,
      connected: false,
      wasConnected: false,
      checkedStatus: undefined,
      checkedAt: 0,
      lagTicks: 0,
      nullRequestsAt: Number.NEGATIVE_INFINITY,
      viewChangesSent: 0,
      proposalsSent: 0,
    })),
    ticks: 0,
    elapsedTicks: 0,
    clock: 0,
    timers: {
      doublings: 0,
      // No round was measured yet: allow for a cluster that is still starting.
      voteRound: viewTimeoutTicks,
      lastVoteRound: viewTimeoutTicks,
      diskTimeout: 0,
      noProgress: 0,
      primaryLost: 0,
      missingPayload: 0,
      uncertified: 0,
      unsuspected: 0,
      viewChange: 0,
      behindCheckpoint: 0,
      quorumConnected: 0,
      slowPrimary: 0,
    },
    fastPath: { isFaster: false, lateTicks: 0, pausedTo: 0, decisions: 0 },
    nullRequestsTo: 0,
    proposedAt: 0,
    awaitedEnvelopes: 0,
    lastStatus: undefined,
    lastStatusAt: 0,
    shouldResend: false,
  };
}

function listOf<T>(length: number, make: () => T): T[] {
  return Array.from({ length }, make);
}
