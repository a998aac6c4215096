/** The state of an orderer of either kind, and the wait for another state. */
import { Failure } from '../terminal/failure.ts';
import type { Progress } from '../terminal/progress.ts';

export type OrdererState = {
  readonly state: 'ready' | 'not ready' | 'recovering' | 'not joined' | 'stopped' | 'unreachable';
  /** The failed checks, or why it has stopped. */
  readonly why: string;
  /** Number of its blocks; undefined if it has not reported them. */
  readonly height?: number | undefined;
  /** True if it has joined the channel, and has not opened it yet. */
  readonly isOpening?: boolean;
  /** Defined if it cannot become ready until an operator acts: a message that says how. */
  readonly deadEnd?: string | undefined;
};

/** Maximum time without a new block at an orderer that a command waits for. */
export const stateTimeoutMs = 60_000;

export const isReady = ({ state }: OrdererState): boolean => state === 'ready';

export const describeState = (id: number, { state, why }: OrdererState): string =>
  `Orderer ${id} is ${state}: ${why}`;

/** Throws a Failure if it is of no use to wait longer. `goal` completes "The orderer is …". */
export function requireProgress(
  id: number,
  { state, why, height, deadEnd }: OrdererState,
  progress: Progress,
  goal: string,
): void {
  if (state === 'stopped') {
    throw new Failure('failed', `Orderer ${id} exited during its start:\n${why || 'see its log'}`);
  }
  if (deadEnd !== undefined) throw new Failure('failed', deadEnd);
  progress.update(height, `Orderer ${id}: ${height} blocks, not ${goal} yet (${why})`);
  if (!progress.hasTimedOut) return;
  throw new Failure(
    'timeout',
    `Orderer ${id} is not ${goal} after ${progress.timeoutMs / 1000} s: ${why || state}.`,
  );
}
