/** The state of an orderer of either kind, and the wait for another state. A start can take minutes, so its progress counts. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ProgressJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { machine } from '../../base/limits/machine.ts';
import { readProcessStat } from '../machine/processes.ts';
import { Progress } from '../terminal/progress.ts';

/** The provider that carries the connection to each connected peer, by the peer's number. */
export type Providers = Readonly<Record<string, string>>;

export type OrdererState = {
  readonly state: 'ready' | 'not ready' | 'recovering' | 'not joined' | 'stopped' | 'unreachable';
  /** The failed checks, or why it has stopped. */
  readonly why: string;
  /** Number of its blocks; undefined if it has not reported them. */
  readonly height?: number | undefined;
  readonly providers?: Providers | undefined;
  /** What it is doing while it starts. */
  readonly tasks?: readonly StartTask[];
  /** True if it has joined a channel, and has not opened it yet. */
  readonly isOpening?: boolean;
  /** True if it needs its trusted counter, and cannot use it. */
  readonly lacksCounter?: boolean;
  /** True if only a later config can help. Unless blocks arrive, a wait ends after a few seconds. */
  readonly needsConfig?: boolean;
  /** True if it reports that one of its channels orders nothing until an operator restarts it. */
  readonly needsRestart?: boolean;
  /** Defined if it cannot become ready until an operator acts: a message that says how. */
  readonly deadEnd?: string | undefined;
};

export const isReady = ({ state }: OrdererState): boolean => state === 'ready';

export const describeState = (id: number, { state, why }: OrdererState): string =>
  `Orderer ${id} is ${state}: ${why}`;

/** The usual provider, and the peers with another one: `shm, tcp to 3`. */
export function describeProviders(providers: Providers = {}): string {
  const peersOf = (provider: string) =>
    Object.keys(providers).filter((id) => providers[id] === provider);
  const names = [...new Set(Object.values(providers))];
  const [usual = '-', ...others] = names.sort((a, b) => peersOf(b).length - peersOf(a).length);
  return [usual, ...others.map((name) => `${name} to ${peersOf(name).join(' ')}`)].join(', ');
}

/** Time without a new block until an orderer that needs a later config counts as stuck. */
const configTimeoutMs = 5_000;

/** The default of `Goal.timeoutMs`. Many orderers that share a core each take longer. */
export const readyTimeoutMs = (orderers: number, cores = machine.cores): number =>
  Math.max(60_000, 15_000 * Math.ceil(orderers / cores));

/** The state that a command waits for. By default, the orderer is to be ready. */
export type Goal = {
  /** Completes the sentence "The orderer is …". */
  readonly name?: string;
  readonly isReached?: (state: OrdererState) => boolean;
  /** Maximum time without a new block, and without progress of a start. */
  readonly timeoutMs?: number;
  /** Follows the message of a timeout. */
  readonly advice?: string;
};

/**
 * Returns a function that takes each new state of an orderer, and returns true if the goal is reached.
 * It throws a Failure if waiting longer cannot help. `starts` may be shared with the waits for others.
 */
export function watchState(
  id: number,
  { name = 'ready', isReached = isReady, timeoutMs = readyTimeoutMs(1), advice }: Goal,
  starts = new StartProgress(),
): (state: OrdererState) => boolean {
  const progress = new Progress(timeoutMs);
  let awaitedConfig: Progress | undefined;
  let steps = starts.steps;
  return (current) => {
    if (isReached(current)) return true;
    const { state, why, height, deadEnd, tasks } = current;
    if (state === 'stopped')
      throw new Failure(
        'failed',
        `Orderer ${id} exited during its start:\n${why || 'see its log'}`,
      );
    if (deadEnd !== undefined) throw new Failure('failed', deadEnd);
    // Its first answer is a step of its start, too.
    const answer = state === 'unreachable' ? [] : [{ task: 'listening', done: 0 }];
    starts.observe(`Orderer ${id}`, [...(tasks ?? []), ...answer]);
    if (starts.steps > steps) progress.advance();
    steps = starts.steps;
    progress.update(height, `Orderer ${id}: ${height} blocks, not ${name} yet (${why})`);
    awaitedConfig = current.needsConfig
      ? (awaitedConfig ?? new Progress(configTimeoutMs))
      : undefined;
    awaitedConfig?.update(
      height,
      `Orderer ${id} is fetching blocks, which may contain a config that lets it vote`,
    );
    const cause = (why || state).replace(/\.$/, '');
    if (awaitedConfig?.hasTimedOut)
      throw new Failure('failed', `Orderer ${id} cannot vote: ${cause}.`);
    if (!progress.hasTimedOut) {
      progress.showStandstill(`Orderer ${id} is not ${name} yet: ${cause}.`);
      return false;
    }
    const message = `Orderer ${id} is not ${name} after ${timeoutMs / 1000} s: ${cause}.`;
    const next = current.needsRestart
      ? 'Waiting does not help: the channel needs a chain restart, and `verbatim status` names the command for it.'
      : advice;
    throw new Failure('timeout', next === undefined ? message : `${message} ${next}`);
  };
}

export async function waitForState(
  id: number,
  fetchState: () => Promise<OrdererState>,
  goal: Goal = {},
): Promise<void> {
  const isReached = watchState(id, goal);
  while (!isReached(await fetchState())) await sleep(100);
}

/** A task of a start, and how far it has come. */
export type StartTask = Pick<ProgressJson, 'task' | 'done'> & Partial<Pick<ProgressJson, 'total'>>;

/** Shared by the waits for several orderers: none is ready while too many others are still starting. */
export class StartProgress {
  /** Grows whenever a task of an orderer makes progress. */
  steps = 0;
  /** A channel that fails and is opened again repeats its tasks, and that is no progress. */
  readonly #furthest = new Map<string, number>();
  readonly #reports = new Progress();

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
