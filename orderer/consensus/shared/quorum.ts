/** Counts votes. The thresholds come from the fault model of the channel (pbft/protocol.md §1). */

/** The number of replicas that vote for this value. */
export function countVotes<T>(
  n: number,
  value: T,
  voteOf: (replica: number) => T | undefined,
): number {
  let votes = 0;
  for (let replica = 0; replica < n; replica++) if (voteOf(replica) === value) votes++;
  return votes;
}

/** The value that at least `threshold` of n replicas vote for, or undefined. */
export function agreedValue<T>(
  n: number,
  threshold: number,
  voteOf: (replica: number) => T | undefined,
): T | undefined {
  // Such a value has a vote among the first n − threshold + 1 replicas.
  for (let replica = 0; replica <= n - threshold; replica++) {
    const value = voteOf(replica);
    if (value !== undefined && countVotes(n, value, voteOf) >= threshold) return value;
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
