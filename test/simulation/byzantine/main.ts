/**
 * `npm run byzantine` runs every Byzantine strategy in every role and prints one table row for
 * each. `--runs N` sets the number of runs of each, `--from SEED` the first seed, `--pairs N` adds
 * pairs of strategies, `--only B5,B6` selects strategies, `--costs` adds what each costs clients.
 * `--fault-model` is `byzantine`, `hybrid`, or `mixed`, which divides the rows between the two.
 * The older names `npm run liars` and `--worlds` still work.
 */

import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import type { FaultModelName } from '../../../ledger/fault-model.ts';
import { printResult } from '../batch-run.ts';
import { attacksOf, parseFaultModelChoice } from '../fault-models.ts';
import { createCase } from '../regression-case.ts';
import { faultModelsFor, replayArgumentsOf } from '../runs.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { RunResult } from '../simulate.ts';
import { WorkerPool } from '../worker-pool.ts';
import { measureService, sizeOf } from './impact.ts';
import { attacksByOrderer, type Placement, singleAttackPlacements } from './placement.ts';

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

const measuredMs = 2000;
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
  const attacks = attacksOf(faultModel);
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

/**
 * Throughput relative to a cluster without Byzantine orderers, the longest wait, and the number of
 * views.
 */
async function formatImpact({ placement, faultModel }: Row): Promise<string> {
  const byzantine = attacksByOrderer(placement, sizeOf(faultModel));
  const excludedIds = [...byzantine.keys()];
  const [baseline, attacked] = [
    await measureService(measuredMs, excludedIds, undefined, faultModel),
    await measureService(measuredMs, excludedIds, byzantine, faultModel),
  ];
  const servedPercent = Math.round((100 * attacked.envelopes) / baseline.envelopes);
  return ` ${servedPercent} % | ${Math.round(attacked.longestWaitMs)} ms | ${attacked.views} |`;
}

/** Each placement once. One that applies in several of the fault models takes them in turn. */
function selectRows(): Row[] {
  const modelsByPlacement = new Map<Placement, FaultModelName[]>();
  for (const model of models)
    for (const placement of [
      ...singleAttackPlacements(model),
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
const costColumns = values.costs ? ' served | longest wait | views |' : '';
console.log(`| strategy | fault model | runs | runs with attack | failed runs |${costColumns}`);
const pendingRuns = rows.map((row) => ({ row, pendingResults: runPlacement(row) }));
for (const { row, pendingResults } of pendingRuns) {
  const { placement, faultModel } = row;
  const results = await pendingResults;
  const failed = results.filter(({ failures }) => failures.length > 0);
  const attackedRuns = results.filter(hasAttacked).length;
  const impactColumns = values.costs ? await formatImpact(row) : '';
  console.log(
    `| ${placement} | ${faultModel} | ${results.length} | ${attackedRuns} | ${failed.length} |${impactColumns}`,
  );
  for (const result of failed)
    printResult(result, replayArgumentsOf({ kind: placement, seed: result.seed, faultModel }));
  hasPassed &&= failed.length === 0 && attackedRuns > 0;
}
workers.close();
process.exitCode = hasPassed ? 0 : 1;
