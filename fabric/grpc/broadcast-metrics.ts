/** Metrics of Broadcast, with Fabric's names. */

import type { CounterSeries, HistogramSeries } from '../../api/metrics/series.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { type Status, statusName } from './responses.ts';

type Series = {
  readonly validation: HistogramSeries;
  readonly ordering: HistogramSeries;
  readonly count: CounterSeries;
};

const labelNames = ['channel', 'type', 'status'];

export class BroadcastMetrics {
  /** The series of each combination of labels. `MetricRegistry` limits their number. */
  readonly #series = new Map<string, Series>();
  readonly #create: (...labels: readonly string[]) => Series;

  constructor(metrics: MetricRegistry) {
    const validation = metrics.histogram(
      'broadcast_validate_duration',
      'The time to validate a transaction in seconds.',
      labelNames,
    );
    const ordering = metrics.histogram(
      'broadcast_enqueue_duration',
      'The time to enqueue a transaction in seconds.',
      labelNames,
    );
    const count = metrics.counter(
      'broadcast_processed_count',
      'The number of transactions processed.',
      labelNames,
    );
    this.#create = (...labels) => ({
      validation: validation.with(...labels),
      ordering: ordering.with(...labels),
      count: count.with(...labels),
    });
  }

  /**
   * Times are those of `performance.now()`. `validatedAt`: when the channel got the envelope;
   * undefined if it did not.
   */
  record(
    channel: string,
    type: string,
    status: Status,
    startedAt: number,
    validatedAt?: number,
  ): void {
    const key = `${channel} ${type} ${status}`;
    let series = this.#series.get(key);
    if (series === undefined) {
      series = this.#create(channel, type, statusName(status));
      this.#series.set(key, series);
    }
    const now = performance.now();
    series.validation.observe(((validatedAt ?? now) - startedAt) / 1000);
    if (validatedAt !== undefined) series.ordering.observe((now - validatedAt) / 1000);
    series.count.add();
  }
}
