/**
 * `npm run byzantine` runs every Byzantine strategy in every role and prints one table row for
 * each. `--runs N` sets the number of runs of each, `--from SEED` the first seed, `--pairs N` adds
 * pairs of strategies, `--only B5,B6` selects strategies, `--costs` adds what each costs clients.
 * `--protocol` selects the protocol. The older names `npm run liars` and `--worlds` still work.
 */

import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { printResult, replayArgumentsOf } from '../batch-run.ts';
import { defaultProtocol, protocolOf } from '../protocols.ts';
import { createCase } from '../regression-case.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { RunResult } from '../simulate.ts';
import { WorkerPool } from '../worker-pool.ts';
import { measureService } from './impact.ts';
import { attacksByOrderer, type Placement, singleAttackPlacements } from './placement.ts';

const { values } = parseArgs({
  options: {
    runs: { type: 'string' },
    worlds: { type: 'string', default: '1' },
    from: { type: 'string', default: '1' },
    pairs: { type: 'string', default: '0' },
    protocol: { type: 'string', default: defaultProtocol },
    only: { type: 'string' },
    costs: { type: 'boolean', default: false },
  },
});
const { protocol } = values;
const { attacks } = protocolOf(protocol);

const measuredMs = 2000;
const extraSeedsMax = 30;

/** Pairs that attack different parts of PBFT at once, such as views, votes and blocks. */
const fixedPairs: readonly Placement[] = [
  'B1@primary+B20@backup',
  'B5@primary+B31@backup',
  'B21@backup+B25@next',
  'B9@primary+B37@backup',
];

/** Pairs of any two strategies in random roles. The order is the same in each call. */
function drawPairs(count: number): Placement[] {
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
  return [...(protocol === 'pbft' ? fixedPairs : []), ...drawnPairs].slice(0, count);
}

/**
 * Throughput relative to a cluster without Byzantine orderers, the longest wait, and the number of
 * views.
 */
async function formatImpact(placement: Placement): Promise<string> {
  const byzantine = attacksByOrderer(placement);
  const excludedIds = [...byzantine.keys()];
  const [baseline, attacked] = [
    await measureService(measuredMs, excludedIds, undefined, protocol),
    await measureService(measuredMs, excludedIds, byzantine, protocol),
  ];
  const servedPercent = Math.round((100 * attacked.envelopes) / baseline.envelopes);
  return ` ${servedPercent} % | ${Math.round(attacked.longestWaitMs)} ms | ${attacked.views} |`;
}

const onlyNames = values.only?.split(',');
const placements = [...singleAttackPlacements(protocol), ...drawPairs(Number(values.pairs))].filter(
  (placement) =>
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
async function runPlacement(placement: Placement): Promise<RunResult[]> {
  const runSeed = (i: number): Promise<RunResult> =>
    workers.run(createCase(firstSeed + BigInt(i), placement, protocol));
  const results = await Promise.all(
    Array.from({ length: seedsPerPlacement }, (_, i) => runSeed(i)),
  );
  while (!results.some(hasAttacked) && results.length < seedsPerPlacement + extraSeedsMax)
    results.push(await runSeed(results.length));
  return results;
}

let hasPassed = true;
const costColumns = values.costs ? ' served | longest wait | views |' : '';
console.log(`| strategy | runs | runs with attack | failed runs |${costColumns}`);
const pendingRuns = placements.map((placement) => ({
  placement,
  pendingResults: runPlacement(placement),
}));
for (const { placement, pendingResults } of pendingRuns) {
  const results = await pendingResults;
  const failed = results.filter(({ failures }) => failures.length > 0);
  const attackedRuns = results.filter(hasAttacked).length;
  const impactColumns = values.costs ? await formatImpact(placement) : '';
  console.log(
    `| ${placement} | ${results.length} | ${attackedRuns} | ${failed.length} |${impactColumns}`,
  );
  for (const result of failed)
    printResult(result, replayArgumentsOf({ kind: placement, seed: result.seed, protocol }));
  hasPassed &&= failed.length === 0 && attackedRuns > 0;
}
workers.close();
process.exitCode = hasPassed ? 0 : 1;
