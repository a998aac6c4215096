/**
 * Says for the debug log why something was ignored, delayed or rejected. It returns nothing, so it
 * cannot influence the state. It is undefined unless the log level is debug: with `trace?.(…)` the
 * arguments are not even evaluated then.
 */
import type { ReplicaId } from './types.ts';

export type Trace = (message: string, details: TraceDetails) => void;

/** Numbers and names only, never content. */
export type TraceDetails = {
  /** A constant text for each cause. */
  readonly reason: string;
  /** The replica that sent it, or that it depends on. */
  readonly replica?: ReplicaId | undefined;
  /** The origin of a batch. */
  readonly origin?: ReplicaId;
  readonly [name: string]: string | number | undefined;
};
