/** Pauses between attempts at orderers that do not respond. */

import { sleep } from '../base/waits.ts';
import { ProblemError } from './request.ts';

const pauseMsMin = 100;
const pauseMsMax = 5_000;
/** A longer pause that an orderer asks for is cut to this. */
const requestedPauseMsMax = 30_000;

/**
 * Doubles with each failed attempt, and is at least what the orderer asks for. Random, so that the
 * clients of an orderer that restarts do not come back together.
 */
export function retryPauseMs(failedAttempts: number, error?: unknown): number {
  const pauseMs = Math.min(pauseMsMax, pauseMsMin * 2 ** (failedAttempts - 1));
  const requestedMs = error instanceof ProblemError ? (error.retryAfterMs ?? 0) : 0;
  return Math.max(Math.min(requestedPauseMsMax, requestedMs), pauseMs * (0.5 + Math.random() / 2));
}

/** Rejects with the reason of the signal if that aborts. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  await sleep(ms, signal);
  signal?.throwIfAborted();
}
