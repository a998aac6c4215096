/**
 * `npm run mutants:search` applies each mutant of `broken-promises.ts`, and prints the seed at which the search
 * without a script finds it. It tries the recorded seeds, and then all from 1 on until `--cpu-seconds` are used
 * up. A seed counts only if its run passes without the mutant. `-- P3 P5` selects faults.
 */
import { parseArgs } from 'node:util';
import { type BrokenPromise, brokenPromises } from './broken-promises.ts';
import { injectMutant } from './mutant.ts';
import { MutantSandbox } from './mutant-sandbox.ts';
import type { SearchResult } from './search-seeds.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { 'cpu-seconds': { type: 'string', default: '60' } },
});
const sandbox = new MutantSandbox();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130));
process.on('exit', () => sandbox.close());

/** Runs at least the first seed. */
async function searchFrom(
  { search }: BrokenPromise,
  seed: number,
  seconds: number,
): Promise<SearchResult> {
  const args = [search.faultModel, `${seed}`, `${seconds}`];
  const program = 'test/mutants/search-seeds.js';
  const { hasPassed, output } = await sandbox.run(program, args, 10 * Math.ceil(seconds) + 120);
  if (!hasPassed) throw new Error(`the search from seed ${seed} has crashed:\n${output}`);
  return JSON.parse(output);
}

async function searchMutant(
  mutant: BrokenPromise,
  seed: number,
  seconds: number,
): Promise<SearchResult> {
  const remove = injectMutant(sandbox.home, mutant);
  const result = await searchFrom(mutant, seed, seconds);
  remove();
  if (result.failure === undefined) return result;
  const { failure } = await searchFrom(mutant, result.seed, 0);
  if (failure === undefined) return result;
  console.error(`seed ${result.seed} fails without a mutant: ${failure}`);
  return seconds > result.cpuSeconds
    ? searchMutant(mutant, result.seed + 1, seconds - result.cpuSeconds)
    : { ...result, failure: undefined };
}

async function findSeed(mutant: BrokenPromise): Promise<SearchResult> {
  for (const seed of mutant.search.seeds) {
    const result = await searchMutant(mutant, seed, 0);
    if (result.failure !== undefined) return result;
  }
  return searchMutant(mutant, 1, Number(values['cpu-seconds']));
}

console.log('| | fault | model | found at seed | failure |\n|---|---|---|---|---|');
for (const mutant of brokenPromises) {
  const { fault, bug, search } = mutant;
  if (positionals.length > 0 && !positionals.includes(fault)) continue;
  const { seed, failure } = await findSeed(mutant);
  const place = failure === undefined ? `**not up to ${seed}**` : seed;
  console.log(`| ${fault} | ${bug} | ${search.faultModel} | ${place} | ${failure ?? ''} |`);
}
