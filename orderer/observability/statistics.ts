/**
 * The last ten minutes of a channel, one sample for each second, and the histogram of its latency.
 * It has no timer: the ticks and the certificates of the channel end a second.
 */

import type { Sample } from '../../api/port.ts';
import { HistogramSeries } from '../../base/metrics/series.ts';

/** A certified batch. `isOwn`: true if this orderer admitted its transactions. */
type BatchLatency = { readonly ms: number; readonly count: number; readonly isOwn: boolean };

const samplesMax = 600;
/** Batches of one second that count for its percentiles. */
const latenciesMax = 10_000;
/** Time window of the rate. */
const rateSeconds = 10;
const latencyBoundsSeconds = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30,
];

export class Statistics {
  /** Of the transactions that this orderer admitted, so that a sum over all orderers counts each once. */
  readonly histogram = new HistogramSeries(latencyBoundsSeconds);

  #samples: Sample[] = [];
  /** The current second, since 1970; undefined before the first call of `advance`. */
  #second: number | undefined;
  #transactions = 0;
  #latencies: BatchLatency[] = [];
  readonly #gauges = { height: 0, view: 0, poolTransactions: 0 };

  /** Completed seconds, oldest first. */
  get samples(): readonly Sample[] {
    return this.#samples;
  }

  /** Mean rate over the current second, as far as it has passed, and the nine before it. */
  get transactionsPerSecond(): number {
    const now = Date.now() / 1000;
    const first = Math.floor(now) - rateSeconds + 1;
    let count = (this.#second ?? first) >= first ? this.#transactions : 0;
    for (const { timeMs, transactions } of this.#samples.slice(-rateSeconds))
      if (timeMs >= first * 1000) count += transactions;
    return count / (now - first);
  }

  /** Completes the seconds that have passed, then takes the values for the current one. */
  advance(height: number, view: number, poolTransactions: number): void {
    const now = Math.floor(Date.now() / 1000);
    const current = this.#second ?? now;
    // The clock was set back: the times of the samples must ascend.
    if (now < current) this.#samples = this.#samples.filter(({ timeMs }) => timeMs < now * 1000);
    for (let second = Math.max(current, now - samplesMax); second < now; second++) {
      this.#complete(second);
    }
    this.#second = now;
    this.#gauges.height = height;
    this.#gauges.view = view;
    this.#gauges.poolTransactions = poolTransactions;
  }

  countTransactions(count: number): void {
    this.#transactions += count;
  }

  addLatency(latency: BatchLatency): void {
    if (this.#latencies.length < latenciesMax) this.#latencies.push(latency);
    if (latency.isOwn) this.histogram.observe(latency.ms / 1000, latency.count);
  }

  #complete(second: number): void {
    // Batches of others lack the time before they arrived here, so they count only without own ones.
    const own = this.#latencies.filter(({ isOwn }) => isOwn);
    const sorted = (own.length > 0 ? own : this.#latencies).sort((a, b) => a.ms - b.ms);
    this.#samples.push({
      timeMs: second * 1000,
      ...this.#gauges,
      transactions: this.#transactions,
      latencyP50Ms: percentile(sorted, 0.5),
      latencyP99Ms: percentile(sorted, 0.99),
    });
    if (this.#samples.length > samplesMax) this.#samples.shift();
    this.#transactions = 0;
    this.#latencies = [];
  }
}

/** Over transactions, not batches; rounded to 0.1 ms. */
function percentile(sorted: readonly BatchLatency[], fraction: number): number | undefined {
  let remaining = fraction * sorted.reduce((sum, { count }) => sum + count, 0);
  for (const { ms, count } of sorted) {
    remaining -= count;
    if (remaining <= 0) return Math.round(ms * 10) / 10;
  }
  return undefined;
}
