/**
 * The counters and histograms of all workers together. A worker reports what was added since its last report,
 * so the sums do not fall when it ends.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Metric, type MetricValue, sumMetrics } from '../../base/metrics/metric.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';

export type TakeIncrements = () => Promise<readonly Metric[]>;

/** A worker that crashes loses the counts of this time at most. */
const reportIntervalMs = 10_000;
/** A reading does not wait longer for a worker that hangs. */
const reportWaitMs = 500;

export class WorkerMetrics {
  readonly #updates = new Set<() => Promise<void>>();
  #sums: readonly Metric[] = [];

  /** Adds a worker. Returns the function to call at its end. */
  add(takeIncrements: TakeIncrements): () => void {
    const update = async (): Promise<void> => {
      const increments = await takeIncrements();
      this.#sums = sumMetrics([...this.#sums, ...increments]);
    };
    const timer = setInterval(update, reportIntervalMs).unref();
    this.#updates.add(update);
    return () => {
      clearInterval(timer);
      this.#updates.delete(update);
    };
  }

  async read(): Promise<readonly Metric[]> {
    const updates = Promise.all([...this.#updates].map((update) => update()));
    await Promise.race([updates, sleep(reportWaitMs, undefined, { ref: false })]);
    const sums = this.#sums;
    this.#sums = mapValues(sums, ({ sample: _, ...series }) => series);
    return sums;
  }
}

/** For the registry of a worker. */
export function incrementsOf(registry: MetricRegistry): TakeIncrements {
  let negatedBefore: readonly Metric[] = [];
  registry.keepSamples();
  return async () => {
    const now = await registry.read();
    const increments = sumMetrics([...now, ...negatedBefore]);
    negatedBefore = mapValues(now, ({ sample: _, ...series }) => ({
      ...series,
      value: -series.value,
    }));
    return increments;
  };
}

const mapValues = (
  metrics: readonly Metric[],
  map: (value: MetricValue) => MetricValue,
): Metric[] => metrics.map((metric) => ({ ...metric, values: metric.values.map(map) }));
