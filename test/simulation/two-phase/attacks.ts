/**
 * The Byzantine strategies that orderers in the fault model `hybrid` must withstand; see
 * `byzantine/attacks.ts`. B10, B37 and B45 to B47 need PBFT's registers of votes.
 */
import { primaryRoles, viewChanges, voterRoles, withCommonAttacks } from '../byzantine/attacks.ts';
import { pushBadlySignedBatches } from '../byzantine/batches.ts';
import { callCounterAtRandom, spamViewChanges, withholdHighestVote } from './counter-calls.ts';
import { equivocateReports, forgeNewViews, hideLastVote, overstateLastVote } from './reports.ts';
import {
  favorOneReplica,
  helpOneBackupLeave,
  pushBadBatchAndFallSilent,
  stayInOldEpoch,
} from './splits.ts';

export const attacks = withCommonAttacks({
  B9: { attack: equivocateReports, roles: voterRoles },
  B25: { attack: spamViewChanges, roles: voterRoles },
  B26: { attack: overstateLastVote, roles: ['next', 'backup'], faultRates: viewChanges },
  B27: { attack: hideLastVote, roles: ['next', 'backup'], faultRates: viewChanges },
  B28: { attack: forgeNewViews, roles: ['next'] },
  B43: { attack: pushBadlySignedBatches, roles: primaryRoles, faultRates: viewChanges },
  B48: { attack: withholdHighestVote, roles: primaryRoles },
  B49: { attack: pushBadBatchAndFallSilent, roles: ['primary', 'origin'] },
  B50: { attack: helpOneBackupLeave, roles: ['backup'], faultRates: { cut: 0.5 } },
  B51: {
    attack: stayInOldEpoch,
    roles: ['primary', 'backup'],
    faultRates: { reconfigure: 0.5, cut: 0.3 },
    isIgnoringChains: true,
  },
  B52: { attack: favorOneReplica, roles: voterRoles, faultRates: { cut: 0.1 } },
  B53: { attack: callCounterAtRandom, roles: voterRoles, faultRates: viewChanges },
});
