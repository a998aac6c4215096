/**
 * Decides how many processes with tests run at once. Many tests wait for timers and disks, so one for each core would
 * leave the cores idle. But a test of real orderers that lacks CPU time runs longer, and its orderers tick and poll for
 * all that time. So a further process starts only when the cores have time to spare.
 */
import { availableParallelism, cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

/** In a container with a CPU quota, the machine can have many more cores than the tests may use. */
const jobsMax = 4;
const jobsMin = Math.min(jobsMax, availableParallelism());
const observationMs = 2000;
const spareCoresMin = 0.75;

const readIdleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);

async function haveCoresToSpare(): Promise<boolean> {
  const before = readIdleMs();
  await sleep(observationMs);
  return readIdleMs() - before >= spareCoresMin * observationMs;
}

/** Starts the jobs in their order. */
export async function runSideBySide<Job, Result>(
  jobs: readonly Job[],
  run: (job: Job) => Promise<Result>,
): Promise<Result[]> {
  const results: Promise<Result>[] = [];
  const running = new Set<Promise<unknown>>();
  for (const job of jobs) {
    while (running.size >= jobsMin) {
      const hasRoom = await Promise.race([haveCoresToSpare(), ...running]);
      if (hasRoom === true && running.size < jobsMax) break;
    }
    const result = run(job);
    const ended: Promise<unknown> = result.then(() => void running.delete(ended));
    running.add(ended);
    results.push(result);
  }
  return Promise.all(results);
}
