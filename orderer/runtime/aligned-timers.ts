/**
 * Timers that expire when the wall clock reaches a multiple of their interval. Those of all idle
 * channels of a thread then share one wake-up, which costs more than the work of a channel. And
 * orderers with synchronised clocks do their periodic work at the same time: a decision needs all or
 * most of them, so one common pause delays fewer decisions than a pause of each.
 */

/** A timer can expire a little early, and must not be set for the same moment again. */
const earlyMsMax = 2;

export function msUntilMultiple(intervalMs: number): number {
  const earlyMs = Math.min(earlyMsMax, Math.floor(intervalMs / 5));
  return intervalMs + earlyMs - ((Date.now() + earlyMs) % intervalMs);
}

/** Returns the function that ends it. */
export function repeatAligned(intervalMs: number, callback: () => void): () => void {
  const expire = (): void => {
    timer = setTimeout(expire, msUntilMultiple(intervalMs));
    callback();
  };
  let timer = setTimeout(expire, msUntilMultiple(intervalMs));
  return () => clearTimeout(timer);
}
