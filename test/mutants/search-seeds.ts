/**
 * `search-seeds.js WHERE FIRST SECONDS` searches from a run on, until one fails or the CPU time is used up. WHERE is a
 * part of the enumeration, or a fault model for the random search, whose runs are numbered by their seeds.
 */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { partNames } from '../simulation/enumeration/part.ts';
import { runSlice } from '../simulation/enumeration/slice.ts';
import { createCase, runCase } from '../simulation/regression-case.ts';

/** The last line of each program that searches for a mutant. */
export type SearchResult = {
  readonly runs: number;
  readonly failure?: string | undefined;
  /** The arguments with which the program repeats only the failing run. */
  readonly replay?: readonly string[];
};

const [where = '', first, seconds] = process.argv.slice(2);

async function findFailure(number: number): Promise<string | undefined> {
  if (!partNames.includes(where)) {
    const run = createCase(BigInt(number), 'search', where as FaultModelName);
    return (await runCase(run)).failures[0]?.split('\n')[0];
  }
  const { failed } = await runSlice({ part: where, from: number, to: number + 1, seed: 1 });
  return failed.map(({ failure, plan }) => `${failure.split('\n')[0]} (${plan})`)[0];
}

for (let runs = 1; ; runs++) {
  const number = Number(first) + runs - 1;
  const failure = await findFailure(number);
  if (failure === undefined && process.cpuUsage().user / 1e6 < Number(seconds)) continue;
  const result: SearchResult = { runs, failure, replay: [where, `${number}`, '0'] };
  console.log(JSON.stringify(result));
  break;
}
