/**
 * The Byzantine strategies that orderers with PBFT must withstand, by permanent ID: B for what one replica
 * does, S for what a primary and an origin do together. `test/ids.tsv` lists them. `roles`: the
 * roles at the start of a run in which the strategy makes a difference.
 */

import type { PeerId } from '../../../orderer/transport/transport.ts';
import {
  claimWithheldPrepared,
  corruptBatchSignatures,
  proposeUnavailableBatches,
  releasePayloadLate,
  reuseOrderedBatchId,
  voteForDroppedBatches,
} from '../byzantine/batches.ts';
import { exceedLimits, floodWithFutureMessages } from '../byzantine/floods.ts';
import {
  equivocateBatches,
  impersonatePeers,
  useInvalidReplicaIds,
} from '../byzantine/forged-ids.ts';
import type { WireMessage } from '../byzantine/interceptor.ts';
import {
  corruptMessages,
  replayMessages,
  sendExtremeNumbers,
  sendInvalidSignatures,
  sendOffByOneNumbers,
} from '../byzantine/malformed-messages.ts';
import {
  delayProposals,
  equivocateProposals,
  isolateMinority,
  neverPropose,
  proposeOnlyOwnBatches,
  proposeWrongSequences,
  starveOrigin,
  varyProposalEncoding,
} from '../byzantine/proposals.ts';
import {
  forgetVotes,
  omitOneStep,
  sendSelectively,
  withholdPayload,
} from '../byzantine/selective-sending.ts';
import {
  forgeCheckpoints,
  serveBlocksSlowly,
  serveCorruptBlocks,
} from '../byzantine/state-transfer.ts';
import { type AttackPlan, roles } from '../simulated-protocol.ts';
import { denyFastDecisions, prepareForSome, voteLate } from './fast-path.ts';
import { type AttackSetup, decodeVote, encodeVote } from './messages.ts';
import {
  addInvalidEntries,
  forgeNewViews,
  omitPreparedEntries,
  overstateProgress,
  reportDifferentViews,
  spamViewChanges,
  suspectEveryPrimary,
} from './view-changes.ts';
import {
  delayVotes,
  equivocateBlockSignatures,
  equivocateVotes,
  overwriteVotes,
  voteForMinority,
  withholdBlockSignatures,
} from './votes.ts';

const laggingPeers = { lostLedger: 0.6 };
const viewChanges = { freeze: 0.15 };
const cutDecisions = { powerCutAtDecision: 0.3 };
const fastPath = { fastPath: true };

const primaryRoles = ['primary', 'next'] as const;
const voterRoles = ['primary', 'next', 'backup'] as const;

export const attacks = {
  B1: { attack: equivocateProposals, roles: primaryRoles },
  B2: { attack: varyProposalEncoding, roles: primaryRoles },
  B3: { attack: neverPropose, roles: primaryRoles },
  B4: { attack: delayProposals, roles: primaryRoles, paceTicks: 1000 },
  B5: { attack: starveOrigin, roles: primaryRoles },
  B6: { attack: proposeOnlyOwnBatches, roles: primaryRoles },
  B7: { attack: proposeWrongSequences, roles: primaryRoles },
  B8: { attack: isolateMinority, roles },
  B9: { attack: equivocateVotes, roles: voterRoles },
  B10: { attack: voteForMinority, roles: voterRoles },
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
  B25: { attack: spamViewChanges, roles: voterRoles },
  B26: { attack: addInvalidEntries, roles: ['next', 'backup'], faultRates: viewChanges },
  B27: { attack: omitPreparedEntries, roles: ['next', 'backup'], faultRates: viewChanges },
  B28: { attack: forgeNewViews, roles: ['next'] },
  B29: { attack: suspectEveryPrimary, roles: voterRoles },
  B30: { attack: omitOneStep, roles },
  B31: { attack: sendSelectively, roles },
  B32: { attack: sendInvalidSignatures, roles },
  B33: { attack: floodWithFutureMessages, roles: voterRoles },
  B34: { attack: exceedLimits, roles },
  B35: { attack: useInvalidReplicaIds, roles: voterRoles },
  B37: { attack: overwriteVotes, roles: voterRoles },
  B39: { attack: reuseOrderedBatchId, roles: primaryRoles },
  B40: { attack: proposeUnavailableBatches, roles: primaryRoles },
  B41: { attack: releasePayloadLate, roles: primaryRoles },
  B42: { attack: voteForDroppedBatches, roles: primaryRoles, faultRates: { freeze: 0.3 } },
  B43: { attack: claimWithheldPrepared, roles: primaryRoles, faultRates: viewChanges },
  B44: { attack: corruptBatchSignatures, roles: voterRoles, faultRates: { cut: 0.3 } },
  B45: { attack: prepareForSome, roles: voterRoles, settings: fastPath },
  B46: { attack: voteLate, roles: voterRoles, settings: fastPath },
  B47: {
    attack: denyFastDecisions,
    roles: voterRoles,
    settings: fastPath,
    faultRates: cutDecisions,
  },
  S1: { attack: equivocateBatches, roles: ['primary', 'origin'] },
  S4: { attack: withholdPayload, roles: ['primary', 'origin'] },
} as const satisfies Readonly<Record<string, AttackPlan>>;

/** The votes of a Byzantine orderer support the proposal that another one forged for the receiver. */
export function supportForgery(setup: AttackSetup, to: PeerId, message: WireMessage): WireMessage {
  const vote = decodeVote(setup, message);
  if (vote === undefined) return message;
  const digest = setup.coalition.digestFor(to, vote.digest);
  return digest === vote.digest ? message : encodeVote(setup, { ...vote, digest });
}
