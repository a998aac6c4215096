/**
 * `npm run mutants:search` applies each mutant that brings back a broken promise, and prints whether, and after how
 * many runs, a search without a script finds it. A run counts only if it passes without the mutant.
 * `-- V1 M451` selects faults or mutants, and `--cpu-seconds` limits each search.
 */
import { parseArgs } from 'node:util';
import { allMutants } from './all-mutants.ts';
import { injectMutant, type Mutant } from './mutant.ts';
import { MutantSandbox } from './mutant-sandbox.ts';
import type { SearchResult } from './search-seeds.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { 'cpu-seconds': { type: 'string', default: '300' } },
});
const seconds = Number(values['cpu-seconds']);

type Search = { readonly name: string; readonly program: string; readonly args: readonly string[] };

const simulator = 'test/mutants/search-seeds.js';

function enumeration(part: string): Search {
  return { name: part, program: simulator, args: [part, '0', `${seconds}`] };
}

function randomSearch(faultModel: string, seed = 1, cpuSeconds = seconds): Search {
  const args = [faultModel, `${seed}`, `${cpuSeconds}`];
  return { name: `random in ${faultModel}, from seed ${seed}`, program: simulator, args };
}

/** Commands wait for timeouts most of the time, so they get three times as long by the clock. */
function httpLiar(situation: string, use = ''): Search {
  const args = [situation, '--use', use, '--bail', '--minutes', `${(3 * seconds) / 60}`];
  return { name: `HTTP liar, ${situation}`, program: 'test/http-liar/main.js', args };
}

/** By the fault with which the `bug` of a mutant begins. A search is told the situation, and nothing of the lie. */
const searchByFault: Readonly<Record<string, Search>> = {
  V1: enumeration('cores/byzantine/restart'),
  V2: enumeration('orderers/byzantine/lost-disk'),
  V3: enumeration('orderers/byzantine/pruned-gap'),
  V4: enumeration('orderers/byzantine/pruned-gap'),
  V5: enumeration('orderers/byzantine/large-lists'),
  V6: enumeration('orderers/byzantine/large-lists'),
  V7: enumeration('orderers/byzantine/checkpoint'),
  V8: enumeration('cores/byzantine/broken-link'),
  V9: enumeration('orderers/byzantine/lost-disk'),
  V10: enumeration('orderers/hybrid/pruned-gap'),
  V11: enumeration('orderers/byzantine/pruned-gap'),
  C1: enumeration('orderers/byzantine/faulty-member'),
  R1: httpLiar('intact-down'),
  R2: httpLiar('restored', 'restarts'),
  R3: httpLiar('restarted', 'writers$'),
  R4: httpLiar('stolen-key', 'policy'),
  G1: httpLiar('pruned', 'gateway'),
  G2: httpLiar('pruned', 'gateway'),
  G3: httpLiar('restarted', 'gateway'),
};

const targets = allMutants.flatMap((mutant) => {
  if (mutant.search !== undefined) {
    const { fault, faultModel, seeds } = mutant.search;
    const recorded = seeds.map((seed) => randomSearch(faultModel, seed, 0));
    return [{ fault, mutant, searches: [...recorded, randomSearch(faultModel)] }];
  }
  const [fault = ''] = mutant.bug.split(':');
  const search = searchByFault[fault];
  return search === undefined ? [] : [{ fault, mutant, searches: [search] }];
});
const namesOf = ({ fault, mutant }: (typeof targets)[number]): string[] => [fault, mutant.id];
const unknown = positionals.find((name) => !targets.flatMap(namesOf).includes(name));
if (unknown !== undefined || !(seconds > 0)) {
  console.error(unknown ? `No search looks for ${unknown}.` : '--cpu-seconds must be positive.');
  process.exit(2);
}

const sandbox = new MutantSandbox();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130));
process.on('exit', () => sandbox.close());

async function run({ name, program, args }: Search): Promise<SearchResult> {
  const { output } = await sandbox.run(program, args, 10 * Math.ceil(seconds) + 300);
  const line = output.split('\n').findLast((each) => each.startsWith('{"runs"'));
  const result: SearchResult | undefined = line && JSON.parse(line);
  if (!result?.runs) throw new Error(`the search "${name}" has crashed:\n${output}`);
  return result;
}

/** Returns the cells of the table for the first search that finds the mutant, or for the last one. */
async function searchFor(mutant: Mutant, [search, ...others]: Search[]): Promise<string> {
  const remove = injectMutant(sandbox.home, mutant);
  const { runs, failure, replay = [] } = await run(search!).finally(remove);
  const control = failure && (await run({ ...search!, args: replay })).failure;
  if (failure && !control) return `${search!.name} | ${runs} runs | ${failure}`;
  if (others.length > 0) return searchFor(mutant, others);
  const remark = control ? `the last run also fails without the mutant: ${control}` : '';
  return `${search!.name} | **not in ${runs} runs** | ${remark}`;
}

console.log('| fault | mutant | search | found after | failure |\n|---|---|---|---|---|');
for (const target of targets) {
  const { fault, mutant, searches } = target;
  if (positionals.length === 0 || namesOf(target).some((name) => positionals.includes(name)))
    console.log(`| ${fault} | ${mutant.id} | ${await searchFor(mutant, searches)} |`);
}
