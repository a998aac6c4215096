/** Simulation runs for one or two given Byzantine strategies, in given roles. */

import { type FaultModelName, faultModelNames } from '../../../ledger/fault-model.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { attacksOf, drawnAttacksOf } from '../fault-models.ts';
import { drawIncidents } from '../faults.ts';
import type { ProfileOverrides } from '../run-profile.ts';
import { type Role, roles } from '../simulated-protocol.ts';
import { timedProfile } from '../timed-run.ts';

/** `B5@primary`, or `B1@primary+B20@backup`. */
export type Placement = `${string}@${string}`;

function parsePlacement(placement: string): (readonly [string, Role])[] {
  return placement.split('+').map((part) => part.split('@') as unknown as readonly [string, Role]);
}

/** The fault models in which each strategy of a placement applies. */
export function faultModelsOf(placement: string): FaultModelName[] {
  const names = parsePlacement(placement).map(([attackName]) => attackName);
  return faultModelNames.filter((model) =>
    names.every((name) => Object.hasOwn(attacksOf(model), name)),
  );
}

/** True if the text has the form of a placement, and applies in some fault model. */
export function isPlacement(text: string): text is Placement {
  const placements = parsePlacement(text);
  return (
    placements.length <= 2 &&
    placements.every(([, role]) => roles.includes(role)) &&
    faultModelsOf(text).length > 0
  );
}

/**
 * Assigns strategies to `n` orderers. If two have the same role, the second one moves to the next
 * orderer. Among three orderers, the last has the roles `backup` and `origin`.
 */
export function attacksByOrderer(placement: Placement, n = 4): Map<number, string> {
  const byzantine = new Map<number, string>();
  for (const [attackName, role] of parsePlacement(placement)) {
    let ordererId = Math.min(roles.indexOf(role), n - 1);
    while (byzantine.has(ordererId)) ordererId++;
    byzantine.set(ordererId, attackName);
  }
  return byzantine;
}

/** Every strategy in every role that makes a difference for it. */
export function singleAttackPlacements(
  faultModel: FaultModelName,
  attacks = drawnAttacksOf(faultModel),
): Placement[] {
  return Object.entries(attacks).flatMap(([attackName, { roles }]) =>
    roles.map((role): Placement => `${attackName}@${role}`),
  );
}

/** The fewest orderers that tolerate a Byzantine one. */
const sizeOf = (faultModel: FaultModelName): number => (faultModel === 'byzantine' ? 4 : 3);

/** A run that measures what the strategies cost. Anyone may write in the runs of even seeds. */
export function timedProfileFor(
  placement: Placement,
  seed: bigint,
  faultModel: FaultModelName,
): ProfileOverrides {
  const n = parsePlacement(placement).length * (sizeOf(faultModel) - 1) + 1;
  const writers = seed % 2n === 0n ? 'anyone' : 'listed';
  return { ...timedProfile(faultModel, n), writers, byzantine: attacksByOrderer(placement, n) };
}

/** Short runs with few faults, so that many can be executed. */
export function profileFor(
  placement: Placement,
  random: SeededRandom,
  faultModel: FaultModelName,
): ProfileOverrides {
  const placements = parsePlacement(placement);
  const [sizeForPairs, sizes] = faultModel === 'byzantine' ? [7, [4, 4, 5, 7]] : [5, [3, 3, 3, 5]];
  const n = placements.length > 1 ? sizeForPairs : random.pick(sizes);
  const safetyMs = 1000;
  const plans = placements.map(([attackName]) => {
    const plan = attacksOf(faultModel)[attackName];
    if (plan === undefined) throw new Error(`${faultModel} has no strategy ${attackName}`);
    return plan;
  });
  const neededFaultRates = plans.map(({ faultRates }) => faultRates);
  const faultRates = Object.assign({ crash: 0.02, cut: 0.03, freeze: 0.02 }, ...neededFaultRates);
  const incidents = drawIncidents(random, { n, safetyMs, faultRates });
  // Stop the first primary for a while, so that the next one leads early.
  const initialStop = { atMs: 300, fault: 'stop', ordererId: 0, durationMs: 500, dice: 0 } as const;
  if (placements.some(([, role]) => role === 'next')) incidents.unshift(initialStop);
  const honestMs = random.pick([0, 0, 300]);
  // With short checkpoint intervals, an orderer that lost blocks needs state transfer.
  const intervals = 'lostLedger' in faultRates ? { checkpointInterval: 4, window: 8 } : {};
  const settings = Object.assign(intervals, ...plans.map(({ settings }) => settings));
  return {
    n,
    settings,
    byzantine: attacksByOrderer(placement, n),
    honestMs,
    safetyMs,
    rate: 20,
    incidents,
  };
}
