/** What four-letter words and metrics show of a gateway. */
import type { Follower } from '../chain/follower.ts';
import type { Admission } from './admission.ts';
import type { BufferBudget } from './buffer-budget.ts';
import type { Connection } from './connection.ts';
import type { LimitLog } from './limit-log.ts';
import type { Listener } from './listener.ts';
import type { Readiness } from './readiness.ts';
import type { Totals } from './statistics.ts';
import type { Watches } from './watches.ts';

export type GatewayView = {
  readonly version: string;
  readonly timeoutMs: { readonly min: number; readonly max: number };
  /** The words for the same machine that other machines may use, too. */
  readonly remoteWords: readonly string[];
  readonly follower: Follower;
  readonly listener: Listener;
  readonly readiness: Readiness;
  readonly admission: Admission;
  readonly connections: ReadonlySet<Connection>;
  readonly watches: Watches;
  readonly buffers: BufferBudget;
  readonly limitLog: LimitLog;
  readonly totals: Totals;
  /**
   * True if another gateway has written since the first bundle of this one. Each gateway writes at its
   * start, so that this is false for at most one of those that run.
   */
  hasSeenOthers: boolean;
};

export function outstandingOf({ connections }: GatewayView): number {
  let count = 0;
  for (const { outstanding } of connections) count += outstanding;
  return count;
}
