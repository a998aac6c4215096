/**
 * The Byzantine strategies that apply to any protocol, by permanent ID: B for what one replica does, S
 * for what a primary and an origin do together. `test/ids.tsv` lists them. `roles`: the roles at the
 * start of a run in which the strategy makes a difference.
 */
import { type AttackPlan, roles } from '../simulated-protocol.ts';
import {
  corruptBatchSignatures,
  proposeUnavailableBatches,
  releasePayloadLate,
  reuseOrderedBatchId,
  voteForDroppedBatches,
} from './batches.ts';
import { exceedLimits, floodWithFutureMessages } from './floods.ts';
import { equivocateBatches, impersonatePeers, useInvalidReplicaIds } from './forged-ids.ts';
import { hideBatchesFromPrimary } from './hidden-batches.ts';
import {
  corruptMessages,
  replayMessages,
  sendExtremeNumbers,
  sendInvalidSignatures,
  sendOffByOneNumbers,
} from './malformed-messages.ts';
import {
  delayProposals,
  equivocateProposals,
  isolateMinority,
  neverPropose,
  proposeOnlyOwnBatches,
  proposeWrongSequences,
  starveOrigin,
  varyProposalEncoding,
} from './proposals.ts';
import { forgetVotes, omitOneStep, sendSelectively, withholdPayload } from './selective-sending.ts';
import {
  attestEverLater,
  dripBatches,
  inventAttestations,
  lengthenTimeout,
  proposeJustInTime,
  proposeToOneBackup,
  pushToPrimaryOnly,
  skipOneOrigin,
  slowEveryStep,
  starveOneBackup,
  voteBeforeTicks,
} from './slowdowns.ts';
import { forgeCheckpoints, serveBlocksSlowly, serveCorruptBlocks } from './state-transfer.ts';
import { overstateProgress, reportDifferentViews, suspectEveryPrimary } from './status.ts';
import { delayVotes, equivocateBlockSignatures, withholdBlockSignatures } from './votes.ts';

type Attacks = Readonly<Record<string, AttackPlan>>;

const laggingPeers = { lostLedger: 0.6 };
export const viewChanges = { freeze: 0.15 };

export const primaryRoles = ['primary', 'next'] as const;
export const voterRoles = ['primary', 'next', 'backup'] as const;

const commonAttacks: Attacks = {
  B1: { attack: equivocateProposals, roles: primaryRoles },
  B2: { attack: varyProposalEncoding, roles: primaryRoles },
  B3: { attack: neverPropose, roles: primaryRoles },
  B4: { attack: delayProposals, roles: primaryRoles, paceTicks: 1000 },
  B5: { attack: starveOrigin, roles: primaryRoles },
  B6: { attack: proposeOnlyOwnBatches, roles: primaryRoles },
  B7: { attack: proposeWrongSequences, roles: primaryRoles },
  B8: { attack: isolateMinority, roles },
  B11: { attack: delayVotes, roles: voterRoles },
  B12: { attack: corruptMessages, roles },
  B13: { attack: replayMessages, roles },
  B14: { attack: sendOffByOneNumbers, roles },
  B15: { attack: sendExtremeNumbers, roles },
  B16: { attack: impersonatePeers, roles: voterRoles },
  B17: { attack: forgeCheckpoints, roles: ['backup'], faultRates: laggingPeers },
  B18: { attack: withholdBlockSignatures, roles: ['primary', 'backup'] },
  B19: { attack: equivocateBlockSignatures, roles: ['primary', 'backup'] },
  B20: { attack: forgetVotes, roles: voterRoles },
  B21: { attack: serveCorruptBlocks, roles: ['backup'], faultRates: laggingPeers },
  B22: { attack: overstateProgress, roles: voterRoles },
  B23: { attack: serveBlocksSlowly, roles: ['backup'], faultRates: laggingPeers },
  B24: { attack: reportDifferentViews, roles: voterRoles },
  B29: { attack: suspectEveryPrimary, roles: voterRoles },
  B30: { attack: omitOneStep, roles },
  B31: { attack: sendSelectively, roles },
  B32: { attack: sendInvalidSignatures, roles },
  B33: { attack: floodWithFutureMessages, roles: voterRoles },
  B34: { attack: exceedLimits, roles },
  B35: { attack: useInvalidReplicaIds, roles: voterRoles },
  B39: { attack: reuseOrderedBatchId, roles: primaryRoles },
  B40: { attack: proposeUnavailableBatches, roles: primaryRoles },
  B41: { attack: releasePayloadLate, roles: primaryRoles },
  B42: { attack: voteForDroppedBatches, roles: primaryRoles, faultRates: { freeze: 0.3 } },
  B44: { attack: corruptBatchSignatures, roles: voterRoles, faultRates: { cut: 0.3 } },
  B55: { attack: voteBeforeTicks, roles: ['backup'], onlySlows: true },
  B56: { attack: pushToPrimaryOnly, roles: ['origin'], onlySlows: true },
  B57: { attack: skipOneOrigin, roles: ['backup'], onlySlows: true },
  B58: { attack: proposeJustInTime, roles: ['primary'], onlySlows: true },
  B59: { attack: dripBatches, roles: ['primary'], onlySlows: true },
  B60: { attack: lengthenTimeout, roles: ['primary'], onlySlows: true },
  B61: { attack: inventAttestations, roles: ['backup'], onlySlows: true },
  B62: { attack: attestEverLater, roles: ['backup'], onlySlows: true },
  B63: { attack: slowEveryStep, roles: ['backup'], onlySlows: true },
  B64: { attack: starveOneBackup, roles: ['primary'], onlySlows: true },
  B65: { attack: proposeToOneBackup, roles: ['primary'], onlySlows: true },
  B66: { attack: hideBatchesFromPrimary, roles: ['origin'], onlySlows: true },
  S1: { attack: equivocateBatches, roles: ['primary', 'origin'] },
  S4: { attack: withholdPayload, roles: ['primary', 'origin'] },
};

/** The strategies against one protocol and the common ones, in the order from which seeds draw. */
export function withCommonAttacks(own: Attacks): Attacks {
  const sortKey = (id: string): string => id[0] + id.slice(1).padStart(3, '0');
  const entries = Object.entries({ ...commonAttacks, ...own });
  return Object.fromEntries(entries.sort(([a], [b]) => (sortKey(a) < sortKey(b) ? -1 : 1)));
}
