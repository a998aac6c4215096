/** The Byzantine strategies that orderers with PBFT must withstand; see `byzantine/attacks.ts`. */
import { primaryRoles, viewChanges, voterRoles, withCommonAttacks } from '../byzantine/attacks.ts';
import { withholdBatchSignatures } from '../byzantine/batches.ts';
import { denyFastDecisions, prepareForSome, voteLate } from './fast-path.ts';
import {
  addInvalidEntries,
  claimWithheldPrepared,
  forgeNewViews,
  omitPreparedEntries,
  spamViewChanges,
} from './view-changes.ts';
import { equivocateVotes, overwriteVotes, voteForMinority } from './votes.ts';

const cutDecisions = { powerCutAtDecision: 0.3 };
const fastPath = { fastPath: true };

export const attacks = withCommonAttacks({
  B9: { attack: equivocateVotes, roles: voterRoles },
  B10: { attack: voteForMinority, roles: voterRoles },
  B25: { attack: spamViewChanges, roles: voterRoles },
  B26: { attack: addInvalidEntries, roles: ['next', 'backup'], faultRates: viewChanges },
  B27: { attack: omitPreparedEntries, roles: ['next', 'backup'], faultRates: viewChanges },
  B28: { attack: forgeNewViews, roles: ['next'] },
  B37: { attack: overwriteVotes, roles: voterRoles },
  B43: { attack: claimWithheldPrepared, roles: primaryRoles, faultRates: viewChanges },
  B45: { attack: prepareForSome, roles: voterRoles, settings: fastPath },
  B46: { attack: voteLate, roles: voterRoles, settings: fastPath },
  B47: {
    attack: denyFastDecisions,
    roles: voterRoles,
    settings: fastPath,
    faultRates: cutDecisions,
  },
  B54: { attack: withholdBatchSignatures, roles: voterRoles, faultRates: viewChanges },
});
