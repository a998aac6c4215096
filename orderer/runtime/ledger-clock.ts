/**
 * Estimates the current time of the ledger: the agreed time of the newest block, continued by the
 * local clock, which may be minutes slow. Do not use it to validate proposals: a Byzantine primary
 * could advance the time step by step. The result takes the time of the newest block.
 */
export function createLedgerClock(clock: () => number): (agreedMs: number) => number {
  let lastAgreedMs = 0;
  let offsetMs = 0;
  return (agreedMs) => {
    if (agreedMs !== lastAgreedMs) {
      lastAgreedMs = agreedMs;
      offsetMs = Math.max(0, agreedMs - clock());
    }
    return Math.max(agreedMs, clock() + offsetMs);
  };
}
