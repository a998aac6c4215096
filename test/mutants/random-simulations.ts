/**
 * `random-simulations.js core|orderers SECONDS MODEL…` runs random simulations in these fault models,
 * until one fails or the CPU time is used up.
 */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { fastPbft, slowPbft } from '../consensus/core-simulation/pbft-strategies.ts';
import { playRandomRun, playViewChangeRun } from '../consensus/core-simulation/random-run.ts';
import { crash, hybrid } from '../consensus/core-simulation/two-phase-strategies.ts';
import { createCase, runCase } from '../simulation/regression-case.ts';
import { replayArgumentsOf, runsForMutants } from '../simulation/runs.ts';

const [target, seconds, ...names] = process.argv.slice(2);
const models = names as FaultModelName[];
const isOver = (): boolean => process.cpuUsage().user > Number(seconds) * 1e6;

if (target === 'core') {
  const variants = [slowPbft, fastPbft, hybrid, crash].filter(({ model }) =>
    models.includes(model),
  );
  for (let seed = 1; !isOver(); seed++) {
    for (const variant of variants) {
      playRandomRun(seed, variant);
      playViewChangeRun(seed, variant);
    }
  }
} else {
  for (const run of runsForMutants(models)) {
    if (isOver()) break;
    const { failures } = await runCase(createCase(run.seed, run.kind, run.faultModel));
    if (failures.length > 0) throw new Error(`${replayArgumentsOf(run)}: ${failures[0]}`);
  }
}
