/**
 * Executes many simulation runs in parallel, prints progress and failures, and shrinks one failing
 * run of each kind.
 */

import { mkdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from '../support/sources.ts';
import { isPlacement, timedProfileFor } from './byzantine/placement.ts';
import { FaultCoverage } from './fault-coverage.ts';
import { expectedEventsOf } from './fault-profiles.ts';
import {
  createCase,
  failureKindOf,
  regressionCasesFolder,
  type SimulationCase,
  writeCase,
} from './regression-case.ts';
import { type Run, replayArgumentsOf } from './runs.ts';
import { shrink } from './shrink.ts';
import type { RunResult } from './simulate.ts';
import { describeLatencies } from './timed-run.ts';
import { WorkerPool } from './worker-pool.ts';

const progressIntervalSeconds = 20;
/** Number of failure kinds that are shrunk, and the maximum number of runs for each. */
const shrunkFailuresMax = 3;
const shrinkAttemptsMax = 150;

export function printResult(result: RunResult, replayArguments: string): void {
  const { seed, failures, traceHash, eventCounts, blocks, envelopes, recoveryMs } = result;
  const counts = [...eventCounts].sort(([a], [b]) => (a < b ? -1 : 1));
  console.log(`seed ${seed}: ${failures.length === 0 ? 'passed' : 'FAILED'}, trace ${traceHash}`);
  console.log(`  replay: npm run sim -- ${replayArguments}`);
  console.log(
    `  ${blocks} blocks, ${envelopes} envelopes, recovered in ${Math.round(recoveryMs)} ms`,
  );
  if (result.latencies !== undefined) console.log(`  ${describeLatencies(result.latencies)}`);
  console.log(`  ${counts.map(([event, count]) => `${event} ${count}`).join(' · ')}`);
  for (const failure of failures.slice(0, 10)) console.log(`  ${failure}`);
}

export function caseOf({ seed, kind, faultModel, isTimed }: Run, ignored?: string): SimulationCase {
  const simulationCase =
    isTimed && isPlacement(kind)
      ? { seed, profile: timedProfileFor(kind, seed, faultModel) }
      : createCase(seed, kind, faultModel);
  return { ...simulationCase, ...(ignored !== undefined && { ignored }) };
}

/** Results of a batch so far. Only counts are stored, because a batch may run for days. */
class BatchSummary {
  /** By kind of run and fault model. */
  readonly #coverage = new Map<string, FaultCoverage>();
  readonly #startedAt = performance.now();
  #runs = 0;
  #mutations = 0;
  /** The number of failing runs of each failure kind, and the first of them. */
  readonly #failures = new Map<string, { count: number; readonly first: Run }>();

  add(run: Run, result: RunResult): void {
    const { kind, faultModel } = run;
    const title = `${kind} in ${faultModel}`;
    const coverage =
      this.#coverage.get(title) ?? new FaultCoverage(expectedEventsOf(kind, faultModel));
    this.#coverage.set(title, coverage);
    coverage.add(result);
    this.#runs++;
    this.#mutations += result.eventCounts.get('mutation') ?? 0;
    const [failure] = result.failures;
    if (failure === undefined) return;
    printResult(result, replayArgumentsOf(run));
    const failureKind = failureKindOf(failure);
    const failures = this.#failures.get(failureKind) ?? { count: 0, first: run };
    failures.count++;
    this.#failures.set(failureKind, failures);
  }

  /** The first failing run of each failure kind. */
  get failedRuns(): Run[] {
    return [...this.#failures.values()].map(({ first }) => first);
  }

  get failureLines(): string[] {
    return [...this.#failures].map(
      ([kind, { count, first }]) =>
        `${count} × ${kind}\n  npm run sim -- ${replayArgumentsOf(first)}`,
    );
  }

  missingEvents(): string[] {
    return [...this.#coverage].flatMap(([title, coverage]) =>
      coverage.missingEvents().map((event) => `${event} (${title})`),
    );
  }

  describe(cpuSeconds: number): string {
    const failed = [...this.#failures.values()].reduce((sum, { count }) => sum + count, 0);
    const mutations = this.#mutations > 0 ? ` with ${this.#mutations} mutations` : '';
    const seconds = Math.round((performance.now() - this.#startedAt) / 1000);
    return `${this.#runs} runs${mutations} in ${seconds} s (${Math.round(cpuSeconds)} s of CPU), ${failed} failed`;
  }
}

type BatchOptions = {
  readonly jobs: number;
  /** False: failing runs are only listed. */
  readonly shrink?: boolean;
  /** See `SimulationOptions.ignored`. */
  readonly ignore?: string;
};

/**
 * Executes all runs, `jobs` at a time. Returns true if all passed, all expected events occurred,
 * and the workers do not leak memory.
 */
export async function runAll(
  runs: Iterable<Run>,
  { jobs, shrink: shrinks = true, ignore }: BatchOptions,
): Promise<boolean> {
  const workers = new WorkerPool(jobs);
  const summary = new BatchSummary();
  const printProgress = (): void =>
    console.log(`${summary.describe(workers.cpuSeconds)}${workers.memoryTrend}`);
  const progressTimer = setInterval(printProgress, progressIntervalSeconds * 1000);
  const iterator = runs[Symbol.iterator]();
  const runNextCases = async (): Promise<void> => {
    for (let next = iterator.next(); !next.done; next = iterator.next()) {
      summary.add(next.value, await workers.run(caseOf(next.value, ignore)));
    }
  };
  await Promise.all(Array.from({ length: jobs }, runNextCases));
  clearInterval(progressTimer);
  for (const line of summary.failureLines) console.log(line);
  printProgress();
  const missing = summary.missingEvents();
  if (missing.length > 0) console.log(`events that never occurred: ${missing.join(', ')}`);
  const { isStable } = workers.memoryTrend;
  if (!isStable) console.log('memory leak: the workers use more and more memory');
  const failedCases = summary.failedRuns.map((run) => caseOf(run, ignore));
  for (const failing of failedCases.slice(0, shrinks ? shrunkFailuresMax : 0))
    await shrinkAndSave(failing, workers, jobs);
  workers.close();
  return failedCases.length === 0 && missing.length === 0 && isStable;
}

/** Shrinks a failing run, saves it as a regression case, and prints its result. */
export async function shrinkAndSave(
  failing: SimulationCase,
  workers: WorkerPool,
  jobs: number,
): Promise<void> {
  console.log(`Shrinking the run of seed ${failing.seed} …`);
  const smallest = await shrink(failing, (candidate) => workers.run(candidate), {
    attemptsMax: shrinkAttemptsMax,
    jobs,
  });
  mkdirSync(regressionCasesFolder, { recursive: true });
  const path = join(regressionCasesFolder, `seed-${failing.seed}.json`);
  writeCase(path, smallest);
  const relativePath = relative(root, path);
  printResult(await workers.run(smallest), `--case ${relativePath}`);
}
