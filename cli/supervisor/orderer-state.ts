/** The state of an orderer of either kind, and the wait for another state. */

import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { machine } from '../../base/limits/machine.ts';
import { Progress } from '../terminal/progress.ts';
import { StartProgress, type StartTask } from './start-progress.ts';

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
    throw new Failure('timeout', advice === undefined ? message : `${message} ${advice}`);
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
