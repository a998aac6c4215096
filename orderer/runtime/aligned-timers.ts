/**
 * Timers that expire at the multiples of their interval. Those of all idle channels of a thread then
 * share one wake-up, which costs more than the work of a channel.
 */

/** A timer can expire a little early, and must not be set for the same moment again. */
const earlyMsMax = 2;

export function msUntilMultiple(intervalMs: number): number {
  return Math.round(intervalMs + earlyMsMax - ((performance.now() + earlyMsMax) % intervalMs));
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
