/** Counts of frames and times of replies. */
import { HistogramSeries } from '../../base/metrics/series.ts';

const latencyBoundsMs = [0.25, 1, 2.5, 5, 10, 25, 50, 100, 250, 1_000, 5_000];

/** Of all clients. The counts are for metrics, and no client can reset them. */
export class Totals {
  requests = 0;
  authenticationFailures = 0;
  readonly replySeconds = new HistogramSeries(latencyBoundsMs.map((boundMs) => boundMs / 1000));
  /** Since the last word `srst`. */
  statistics = new Statistics();

  addReply(latencyMs: number): void {
    this.replySeconds.observe(latencyMs / 1000);
    this.statistics.addReply(latencyMs);
  }
}

/** As ZooKeeper's monitors expect them. */
export class Statistics {
  received = 0;
  sent = 0;
  #replies = 0;
  #totalMs = 0;
  #minMs = Number.POSITIVE_INFINITY;
  #maxMs = 0;

  addReply(latencyMs: number): void {
    this.sent++;
    this.#replies++;
    this.#totalMs += latencyMs;
    this.#minMs = Math.min(this.#minMs, latencyMs);
    this.#maxMs = Math.max(this.#maxMs, latencyMs);
  }

  /** In ms: the least and the greatest one as whole numbers. */
  get latency(): { readonly min: number; readonly mean: string; readonly max: number } {
    const min = this.#replies === 0 ? 0 : Math.floor(this.#minMs);
    const mean = (this.#totalMs / Math.max(1, this.#replies)).toFixed(4);
    return { min, mean, max: Math.floor(this.#maxMs) };
  }
}
