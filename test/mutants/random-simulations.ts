/**
 * `random-simulations.js core|orderers SECONDS` runs random simulations until one fails or the CPU
 * time is used up.
 */
import { fastPbft, slowPbft } from '../consensus/core-simulation/pbft-strategies.ts';
import {
  playRandomRun as playCore,
  playViewChangeRun,
} from '../consensus/core-simulation/random-run.ts';
import { type FaultProfileName, faultProfiles } from '../simulation/fault-profiles.ts';
import { createCase, runCase } from '../simulation/regression-case.ts';

const [target, seconds] = process.argv.slice(2);
const isOver = (): boolean => process.cpuUsage().user > Number(seconds) * 1e6;
const profileNames = Object.keys(faultProfiles).filter(
  (name) => name !== 'large',
) as FaultProfileName[];

for (let seed = 1; !isOver(); seed++) {
  if (target === 'core') {
    for (const variant of [slowPbft, fastPbft]) {
      playCore(seed, variant);
      playViewChangeRun(seed, variant);
    }
    continue;
  }
  const profile = profileNames[seed % profileNames.length] as FaultProfileName;
  const { failures } = await runCase(createCase(BigInt(seed), profile));
  if (failures.length > 0) throw new Error(`seed ${seed} (${profile}): ${failures[0]}`);
}
