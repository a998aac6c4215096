/** Simulation runs for one or two given Byzantine strategies, in given roles. */

import { drawIncidents } from '../faults.ts';
import { protocolOf, protocols } from '../protocols.ts';
import type { ProfileOverrides } from '../run-profile.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { type Role, roles } from '../simulated-protocol.ts';

/** `B5@primary`, or `B1@primary+B20@backup`. */
export type Placement = `${string}@${string}`;

function parsePlacement(placement: string): (readonly [string, Role])[] {
  return placement.split('+').map((part) => part.split('@') as unknown as readonly [string, Role]);
}

/** True if the text has the form of a placement, and some protocol has each strategy. */
export function isPlacement(text: string): text is Placement {
  const isKnown = (name: string) => Object.values(protocols).some(({ attacks }) => name in attacks);
  const placements = parsePlacement(text);
  return (
    placements.length <= 2 &&
    placements.every(([attackName, role]) => isKnown(attackName) && roles.includes(role))
  );
}

/**
 * Assigns strategies to orderers. If two have the same role, the second one moves to the next
 * orderer.
 */
export function attacksByOrderer(placement: Placement): Map<number, string> {
  const byzantine = new Map<number, string>();
  for (const [attackName, role] of parsePlacement(placement)) {
    let ordererId = roles.indexOf(role);
    while (byzantine.has(ordererId)) ordererId++;
    byzantine.set(ordererId, attackName);
  }
  return byzantine;
}

/** Every strategy in every role that makes a difference for it. */
export function singleAttackPlacements(protocol: string): Placement[] {
  return Object.entries(protocolOf(protocol).attacks).flatMap(([attackName, { roles }]) =>
    roles.map((role): Placement => `${attackName}@${role}`),
  );
}

/** Short runs with few faults, so that many can be executed. */
export function profileFor(
  placement: Placement,
  random: SeededRandom,
  protocol: string,
): ProfileOverrides {
  const placements = parsePlacement(placement);
  const n = placements.length > 1 ? 7 : random.pick([4, 4, 5, 7]);
  const safetyMs = 1000;
  const plans = placements.map(([attackName]) => {
    const plan = protocolOf(protocol).attacks[attackName];
    if (plan === undefined) throw new Error(`${protocol} has no strategy ${attackName}`);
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
    byzantine: attacksByOrderer(placement),
    honestMs,
    safetyMs,
    rate: 20,
    incidents,
  };
}
