/** `search-seeds.js MODEL SEED SECONDS` runs the search from a seed on, until a run fails or the CPU time is used up. */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { createCase, runCase } from '../simulation/regression-case.ts';

/** Of the last run. */
export type SearchResult = {
  readonly seed: number;
  /** The beginning of its first failure. */
  readonly failure: string | undefined;
  readonly cpuSeconds: number;
};

const [faultModel, firstSeed, seconds] = process.argv.slice(2);
for (let seed = Number(firstSeed); ; seed++) {
  const run = createCase(BigInt(seed), 'search', faultModel as FaultModelName);
  const failure = (await runCase(run)).failures[0]?.split('\n')[0]?.slice(0, 120);
  const cpuSeconds = process.cpuUsage().user / 1e6;
  if (failure === undefined && cpuSeconds < Number(seconds)) continue;
  console.log(JSON.stringify({ seed, failure, cpuSeconds } satisfies SearchResult));
  break;
}
