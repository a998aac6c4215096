/**
 * `npm run byzantine` runs every Byzantine strategy in every role and prints one table row for
 * each. `--runs N` sets the number of runs of each, `--from SEED` the first seed, `--pairs N` adds
 * pairs of strategies, `--only B5,B6` selects strategies, `--costs` checks what each costs clients.
 * `--fault-model` is `byzantine`, `hybrid`, or `mixed`, which divides the rows between the two.
 * The older names `npm run liars` and `--worlds` still work.
 */

import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import type { FaultModelName } from '../../../ledger/fault-model.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { caseOf, printResult } from '../batch-run.ts';
import { attacksOf, drawnAttacksOf, parseFaultModelChoice } from '../fault-models.ts';
import { createCase } from '../regression-case.ts';
import { faultModelsFor, replayArgumentsOf } from '../runs.ts';
import type { RunResult } from '../simulate.ts';
import { describeLatencies } from '../timed-run.ts';
import { WorkerPool } from '../worker-pool.ts';
import { type Placement, singleAttackPlacements } from './placement.ts';

const { values } = parseArgs({
  options: {
    runs: { type: 'string' },
    worlds: { type: 'string', default: '1' },
    from: { type: 'string', default: '1' },
    pairs: { type: 'string', default: '0' },
    'fault-model': { type: 'string', default: 'byzantine' },
    only: { type: 'string' },
    costs: { type: 'boolean', default: false },
  },
});
const models = faultModelsFor('byzantine', parseFaultModelChoice(values['fault-model']));
if (models.length === 0) throw new RangeError('the fault model crash has no Byzantine orderers');

type Row = { readonly placement: Placement; readonly faultModel: FaultModelName };

const extraSeedsMax = 30;

/** Pairs that attack different parts of a protocol at once, such as views, votes and blocks. */
const fixedPairs: readonly Placement[] = [
  'B1@primary+B20@backup',
  'B5@primary+B31@backup',
  'B21@backup+B25@next',
  'B9@primary+B37@backup',
];

/** Pairs of any two strategies in random roles. The order is the same in each call. */
function drawPairs(count: number, faultModel: FaultModelName): Placement[] {
  const attacks = drawnAttacksOf(faultModel);
  const random = new SeededRandom(1n, 'pairs');
  const names = Object.keys(attacks);
  const placeRandomly = (name: string): Placement =>
    `${name}@${random.pick<string>(attacks[name]!.roles)}`;
  const allPairs = names.flatMap((one, i) =>
    names.slice(i + 1).map((other) => ({ one, other, sortKey: random.next() })),
  );
  const drawnPairs = allPairs
    .sort((a, b) => a.sortKey - b.sortKey)
    .map(({ one, other }): Placement => `${placeRandomly(one)}+${placeRandomly(other)}`);
  return [...fixedPairs, ...drawnPairs].slice(0, count);
}

/** One timed run with listed writers, and one in which anyone may write. */
function runTimed({ placement, faultModel }: Row): Promise<RunResult[]> {
  const runs = [1n, 2n].map((seed) => ({ kind: placement, seed, faultModel, isTimed: true }));
  return Promise.all(runs.map((run) => workers.run(caseOf(run))));
}

/** Each placement once. One that applies in several of the fault models takes them in turn. */
function selectRows(): Row[] {
  const modelsByPlacement = new Map<Placement, FaultModelName[]>();
  for (const model of models)
    for (const placement of [
      ...singleAttackPlacements(model, values.costs ? attacksOf(model) : undefined),
      ...drawPairs(Number(values.pairs), model),
    ])
      modelsByPlacement.set(placement, [...(modelsByPlacement.get(placement) ?? []), model]);
  return [...modelsByPlacement].map(([placement, candidates], i) => ({
    placement,
    faultModel: candidates[i % candidates.length]!,
  }));
}

const onlyNames = values.only?.split(',');
const rows = selectRows().filter(
  ({ placement }) =>
    onlyNames?.some((attackName) => placement.split(/[@+]/).includes(attackName)) ?? true,
);
const workers = new WorkerPool(availableParallelism());
const [firstSeed, seedsPerPlacement] = [BigInt(values.from), Number(values.runs ?? values.worlds)];

const hasAttacked = ({ enabledEvents, eventCounts }: RunResult): boolean =>
  enabledEvents.every((event) => !event.endsWith(' byzantine') || eventCounts.has(event));

/**
 * Runs the requested number of seeds, and some more if the strategy found no opportunity in any of
 * them.
 */
async function runPlacement({ placement, faultModel }: Row): Promise<RunResult[]> {
  const runSeed = (i: number): Promise<RunResult> =>
    workers.run(createCase(firstSeed + BigInt(i), placement, faultModel));
  const results = await Promise.all(
    Array.from({ length: seedsPerPlacement }, (_, i) => runSeed(i)),
  );
  while (!results.some(hasAttacked) && results.length < seedsPerPlacement + extraSeedsMax)
    results.push(await runSeed(results.length));
  return results;
}

let hasPassed = true;
const costColumns = values.costs ? ' listed writers | anyone |' : '';
console.log(`| strategy | fault model | runs | runs with attack | failed runs |${costColumns}`);
const pendingRuns = rows.map((row) => ({ row, pendingResults: runPlacement(row) }));
for (const { row, pendingResults } of pendingRuns) {
  const { placement, faultModel } = row;
  const results = await pendingResults;
  const failed = results.filter(({ failures }) => failures.length > 0);
  const attackedRuns = results.filter(hasAttacked).length;
  const timed = values.costs ? await runTimed(row) : [];
  const impactColumns = timed
    .map(({ latencies }) => ` ${latencies === undefined ? '' : describeLatencies(latencies)} |`)
    .join('');
  const tooSlow = timed.filter(({ failures }) => failures.length > 0);
  console.log(
    `| ${placement} | ${faultModel} | ${results.length} | ${attackedRuns} | ${failed.length} |${impactColumns}`,
  );
  for (const result of [...failed, ...tooSlow]) {
    const run = { kind: placement, seed: result.seed, faultModel, isTimed: timed.includes(result) };
    printResult(result, replayArgumentsOf(run));
  }
  hasPassed &&= failed.length + tooSlow.length === 0 && attackedRuns > 0;
}
workers.close();
process.exitCode = hasPassed ? 0 : 1;
