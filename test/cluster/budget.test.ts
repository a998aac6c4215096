/**
 * Counts what a decision costs at an orderer, and compares that with `test/budget/budget.json`. The orderers run in
 * lockstep on a virtual clock, so the counts depend on no machine. A count may be 3 % above its budget, or 10 % below it.
 *
 * `REWRITE=1 npm test -- cluster/budget` writes the counts to that file. Commit a rise only with its reason.
 * `node out/test/cluster/budget.test.js` also prints the functions and system calls behind the counts.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageFolder } from '../../base/version.ts';
import { type Costs, type Counts, countCosts } from '../budget/count-costs.ts';
import { startFabricNetwork, startRestNetwork } from '../budget/networks.ts';

const budgetFile = join(packageFolder, 'test/budget/budget.json');
const budgets: Record<string, Record<string, Counts>> = JSON.parse(
  readFileSync(budgetFile, 'utf8'),
);
const isRewriting = process.env['REWRITE'] === '1';
const riseMax = 1.03;
/** A budget far above its count would let a later rise pass. A count of 0 has lost the function that it counts. */
const fallMax = 0.9;
/**
 * The threads of one orderer still race, which now and then adds a few turns or writes. A real rise repeats, so a
 * count fails only if it is outside of its budget in each of these runs. A new budget is their median.
 */
const runsMax = 3;
const detailsMax = 100;

type Run = Map<string, Costs>;

/** Some counts need `strace` and root, or Node 26. */
const skipReason = (omissions: Costs['omissions']): string => omissions.join('; ');

/** One row for each count of each load, with its value in each run. */
function toRows(use: string, runs: readonly Run[]) {
  return [...runs[0]!].flatMap(([load, { counts }]) =>
    Object.keys(counts).map((kind) => {
      const values = runs.map((run) => run.get(load)!.counts[kind]!);
      const budget = budgets[use]?.[load]?.[kind] ?? 0;
      const isWithin = values.some(
        (value) => value > fallMax * budget && value <= riseMax * budget,
      );
      return { load, kind, values, budget, isWithin };
    }),
  );
}

function rewriteBudget(use: string, runs: readonly Run[]): void {
  for (const { load, kind, values } of toRows(use, runs)) {
    const median = values.toSorted((a, b) => a - b)[values.length >> 1]!;
    budgets[use] = { ...budgets[use], [load]: { ...budgets[use]?.[load], [kind]: median } };
  }
  writeFileSync(budgetFile, `${JSON.stringify(budgets, undefined, 2)}\n`);
}

t.setTimeout(20 * 60_000);

for (const [use, startNetwork] of [
  ['REST', startRestNetwork],
  ['Fabric', startFabricNetwork],
] as const) {
  t.test(`budget: ${use}`, async (t) => {
    const runs: Run[] = [];
    const needsRun = () => isRewriting || toRows(use, runs).some(({ isWithin }) => !isWithin);
    do runs.push(await countCosts(startNetwork));
    while (runs.length < runsMax && needsRun());
    if (isRewriting) rewriteBudget(use, runs);

    for (const [load, { details, omissions }] of runs[0]!) {
      const largest = Object.entries(details).sort(([, a], [, b]) => b - a);
      for (const [name, count] of largest.slice(0, detailsMax))
        t.comment(`${load}: ${count} ${name}`);
      if (omissions.length > 0) t.pass(`${load}: further counts`, { skip: skipReason(omissions) });
    }
    for (const { load, kind, values, budget, isWithin } of toRows(use, runs))
      t.ok(isWithin, `${load}: ${kind} ${values.join(', ')}, with a budget of ${budget}`);
  });
}
