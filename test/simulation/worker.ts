/** A process that executes simulation cases for `worker-pool.ts`, one after another. */
import { runSlice, type Slice, type SliceResult } from './enumeration/slice.ts';
import { runCase, type SimulationCase } from './regression-case.ts';
import type { RunResult } from './simulate.ts';

export type Task = SimulationCase | Slice;

export type WorkerResult = {
  readonly result: RunResult | SliceResult;
  /** Of this process since its last result, all threads included. */
  readonly cpuSeconds: number;
  /** Memory in use after a garbage collection; only measured every tenth run. */
  readonly retainedBytes: number | undefined;
};

/**
 * Each collection discards the compiled code of functions that nothing references at that moment,
 * and V8 would have to compile it again for the next run. So collect seldom.
 */
const runsPerMeasurement = 10;
let runs = 0;
let reportedCpuSeconds = 0;

async function runAndMeasure(task: Task): Promise<WorkerResult> {
  const result = await ('part' in task ? runSlice(task) : runCase(task));
  const { user, system } = process.cpuUsage();
  const cpuSeconds = (user + system) / 1e6 - reportedCpuSeconds;
  reportedCpuSeconds += cpuSeconds;
  return {
    result,
    cpuSeconds,
    retainedBytes: ++runs % runsPerMeasurement === 0 ? measureRetainedBytes() : undefined,
  };
}

function measureRetainedBytes(): number {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

process.on('message', (task: Task) => {
  void runAndMeasure(task).then((workerResult) => process.send?.(workerResult));
});
