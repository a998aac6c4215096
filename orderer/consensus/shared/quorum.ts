/** Counts votes. The thresholds come from the fault model of the channel (pbft/protocol.md §1). */

/** The value that at least `threshold` replicas vote for, or undefined. `votes`: by replica. */
export function agreedValue<T>(
  votes: readonly (T | undefined)[],
  threshold: number,
): T | undefined {
  // Such a value has a vote among the first n − threshold + 1 replicas.
  for (let replica = 0; replica <= votes.length - threshold; replica++) {
    const value = votes[replica];
    if (value === undefined) continue;
    let count = 0;
    for (const other of votes) if (other === value) count++;
    if (count >= threshold) return value;
  }
  return undefined;
}

/**
 * The `rank`-th highest of these numbers, from 1. The time is quadratic, so pass at most one number for
 * each replica. For a few numbers, `sort` would take ten times as long.
 */
export function nthHighest(numbers: readonly number[], rank: number): number {
  let found = Number.POSITIVE_INFINITY;
  for (const candidate of numbers) {
    if (candidate >= found) continue;
    let higher = 0;
    for (const other of numbers) if (other > candidate) higher++;
    if (higher < rank) found = candidate;
  }
  return found;
}
