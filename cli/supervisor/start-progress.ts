/** Follows the starts of orderers, which can take minutes on a slow machine or with a long chain. */
import type { ProgressJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { readProcessStat } from '../machine/processes.ts';
import { Progress } from '../terminal/progress.ts';

/** A task of a start, and how far it has come. */
export type StartTask = Pick<ProgressJson, 'task' | 'done'> & Partial<Pick<ProgressJson, 'total'>>;

/** Shared by the waits for several orderers: none is ready while too many others are still starting. */
export class StartProgress {
  /** Grows whenever a task of an orderer makes progress. */
  steps = 0;
  /** A channel that fails and is opened again repeats its tasks, and that is no progress. */
  readonly #furthest = new Map<string, number>();
  readonly #reports = new Progress(Number.POSITIVE_INFINITY);

  /** `name`: of the orderer, for the lines that are printed every few seconds. */
  observe(name: string, tasks: readonly StartTask[] = []): void {
    for (const { task, done, total } of tasks) {
      const key = `${name} ${task}`;
      if (!(done > (this.#furthest.get(key) ?? -1))) continue;
      this.#furthest.set(key, done);
      this.steps++;
      const text = total ? `${task}: ${done} of ${total}` : task;
      this.#reports.advance(`${name} is starting, ${text}`);
    }
  }
}

/** The task that the checks of a channel report; empty if there is none. `channel`: undefined for the first one. */
export function tasksIn(
  checks: readonly { readonly progress?: ProgressJson | undefined }[],
  channel?: string,
): StartTask[] {
  const prefix = channel === undefined ? '' : `channel ${channel}, `;
  return checks.flatMap(({ progress }) =>
    progress ? { ...progress, task: `${prefix}${progress.task}` } : [],
  );
}

/** In the ticks of `/proc`, of 10 ms. The limit ends the wait for a process that computes and never responds. */
const cpuTicks = { step: 25, max: 1_000 };

/** An orderer can report nothing until it listens. Until then, the CPU time of its process counts as its progress. */
export function findLoadingTask(pid: number | undefined): StartTask[] {
  const fields = pid === undefined ? undefined : attempt(() => readProcessStat(pid));
  if (fields === undefined) return [];
  const ticks = Number(fields[11]) + Number(fields[12]);
  if (ticks > cpuTicks.max) return [];
  return [{ task: 'loading its program', done: Math.floor(ticks / cpuTicks.step) }];
}
