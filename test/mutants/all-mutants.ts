/** All mutants, and the sample of them that CI runs. */

import type { SeededRandom } from '../support/seeded-random.ts';
import { anchorBugs } from './anchors.ts';
import { brokenPromises } from './broken-promises.ts';
import { consortiumRestartBugs } from './consortium-restart.ts';
import { counterBugs } from './counter.ts';
import { damageBugs } from './damage.ts';
import { fabricLiars } from './fabric-liars.ts';
import { falseProofs } from './false-proofs.ts';
import { fastPathBugs } from './fast-path.ts';
import { faultyMembers } from './faulty-members.ts';
import { gatewayTrust } from './gateway-trust.ts';
import { keptDataBugs } from './kept-data.ts';
import { knownBugs } from './known-bugs.ts';
import { lightClientBugs } from './light-client.ts';
import type { Mutant } from './mutant.ts';
import { omittedGuards } from './omitted-guards.ts';
import { omittedRules } from './omitted-rules.ts';
import { primaryBlameBugs } from './primary-blame.ts';
import { proposalBugs } from './proposals.ts';
import { pruningBugs } from './pruning.ts';
import { rareCases } from './rare-cases.ts';
import { restartBugs } from './restart.ts';
import { apiRights } from './rights-api.ts';
import { coordinationRights } from './rights-coordination.ts';
import { fabricRights } from './rights-fabric.ts';
import { slowLinkBugs } from './slow-links.ts';
import { stalledOrderBugs } from './stalled-order.ts';
import { twoPhaseForks } from './two-phase-forks.ts';
import { twoPhaseRules } from './two-phase-rules.ts';
import { twoPhaseStalls } from './two-phase-stalls.ts';
import { unequalReplicas } from './unequal-replicas.ts';
import { viewSyncBugs } from './view-sync.ts';

export const allMutants: readonly Mutant[] = [
  ...knownBugs,
  ...omittedRules,
  ...viewSyncBugs,
  ...faultyMembers,
  ...stalledOrderBugs,
  ...slowLinkBugs,
  ...omittedGuards,
  ...coordinationRights,
  ...gatewayTrust,
  ...fabricRights,
  ...fabricLiars,
  ...apiRights,
  ...lightClientBugs,
  ...anchorBugs,
  ...fastPathBugs,
  ...counterBugs,
  ...damageBugs,
  ...keptDataBugs,
  ...twoPhaseForks,
  ...twoPhaseStalls,
  ...twoPhaseRules,
  ...brokenPromises,
  ...proposalBugs,
  ...pruningBugs,
  ...primaryBlameBugs,
  ...rareCases,
  ...restartBugs,
  ...consortiumRestartBugs,
  ...unequalReplicas,
  ...falseProofs,
];

/** The top-level folder of its file. */
export const areaOf = ({ file }: Mutant): string => file.slice(0, file.indexOf('/'));

/** Draws from the areas in turn, so that a small sample has one of each. */
export function drawSample(
  mutants: readonly Mutant[],
  count: number,
  random: SeededRandom,
): Mutant[] {
  const shuffled = mutants
    .map((mutant) => ({ mutant, key: random.next() }))
    .sort((a, b) => a.key - b.key);
  const drawn = new Map<string, number>();
  const turns = shuffled.map(({ mutant }) => {
    const turn = drawn.get(areaOf(mutant)) ?? 0;
    drawn.set(areaOf(mutant), turn + 1);
    return { mutant, turn };
  });
  return turns
    .sort((a, b) => a.turn - b.turn)
    .slice(0, count)
    .map(({ mutant }) => mutant);
}
