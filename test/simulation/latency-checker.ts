/**
 * The bounds on what Byzantine orderers cost the clients of correct ones. It shares no code with the product.
 *
 * - A faulty primary delays no envelope by more than 200 ms, or it is replaced within a second. It has as
 *   much again for each share of a block that waits before the envelope at its orderer.
 * - Under a correct primary, the median at each orderer is at most 80 ms above the healthy one. Single envelopes
 *   may wait for a timeout, but none for more than 200 ms.
 * - A new epoch, which any orderer can request now and then, may cost as much as the replacement of a primary.
 */

/** `ms` is infinite if the list was rejected, or is not certified yet. */
export type Latency = {
  readonly ordererId: number;
  readonly submittedMs: number;
  readonly ms: number;
  /** True if it was submitted in one epoch, and certified in the next. */
  readonly spansEpochs?: boolean;
  /** True if the primary was replaced meanwhile. Its successor may be faulty, too. */
  readonly spansViews?: boolean;
  /** The whole shares of a block that waited at its orderer when it was submitted. */
  readonly sharesAhead?: number;
};

const addedMedianMsMax = 80;
const latencyMsMax = 200;
/** From the submission of a delayed envelope until the faulty primary is gone, and until its certificate. */
const replacementMsMax = 1000;
/** The primary is observed once in each tick. */
const tickMs = 10;
/** A shorter list has no median that is worth a verdict. */
const latenciesMin = 10;

export function medianOf(latencies: readonly Latency[]): number {
  return latencies.map(({ ms }) => ms).sort((a, b) => a - b)[latencies.length >> 1] ?? 0;
}

/** `faultyPrimaryUntilMs`: the last time at which a correct orderer followed a faulty primary. */
export function findLatencyViolation(
  latencies: readonly Latency[],
  run: { readonly healthyMedianMs: number; readonly faultyPrimaryUntilMs: number | undefined },
): string | undefined {
  const { healthyMedianMs, faultyPrimaryUntilMs = Number.NEGATIVE_INFINITY } = run;
  for (const {
    ordererId,
    submittedMs,
    ms,
    spansEpochs,
    spansViews,
    sharesAhead = 0,
  } of latencies) {
    if (ms <= (spansEpochs ? replacementMsMax : latencyMsMax)) continue;
    const delay = `orderer ${ordererId}: an envelope of ${submittedMs.toFixed(0)} ms ${Number.isFinite(ms) ? `took ${ms.toFixed(0)} ms` : 'was rejected or not certified'}`;
    if (faultyPrimaryUntilMs < submittedMs - tickMs) return `${delay} under a correct primary`;
    if (ms <= (1 + sharesAhead) * latencyMsMax) continue;
    if (!spansViews && faultyPrimaryUntilMs > submittedMs + replacementMsMax)
      return `${delay}, and the faulty primary kept its place`;
    if (ms > replacementMsMax) return `${delay} while a faulty primary was replaced`;
  }
  const underCorrectPrimary = latencies.filter(
    ({ submittedMs }) => submittedMs - tickMs > faultyPrimaryUntilMs,
  );
  for (const id of new Set(underCorrectPrimary.map(({ ordererId }) => ordererId))) {
    const own = underCorrectPrimary.filter(({ ordererId }) => ordererId === id);
    const medianMs = medianOf(own);
    if (own.length >= latenciesMin && medianMs > healthyMedianMs + addedMedianMsMax)
      return `orderer ${id}: a faulty backup raises the median from ${healthyMedianMs.toFixed(1)} to ${medianMs.toFixed(1)} ms`;
  }
  return undefined;
}
