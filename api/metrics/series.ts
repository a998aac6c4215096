/**
 * Counters and histograms that are updated for each transaction. A series is looked up once, and an
 * update changes only numbers, in 10 ns. prom-client's own classes build a key from the labels in each
 * update, which was measured at 600 ns, and gRPC makes five updates for a transaction.
 */
import type { Distribution, Labels, MetricValue } from './metric.ts';

/**
 * Series of one metric. Label values can come from clients: all beyond this number share the series
 * whose labels are `other`.
 */
const seriesMax = 1_000;
/** Values in the sample of a histogram. */
const sampleSizeMax = 100;

export class CounterSeries implements MetricValue {
  readonly labels: Labels;
  value = 0;

  constructor(labels: Labels) {
    this.labels = labels;
  }

  add(count = 1): void {
    this.value += count;
  }
}

export class HistogramSeries implements Distribution {
  readonly labels: Labels;
  readonly counts: number[];
  sum = 0;
  readonly #bounds: readonly number[];
  readonly #sampling: { readonly isOn: boolean };
  #sample: number[] = [];
  #sampledCount = 0;

  constructor(labels: Labels, bounds: readonly number[], sampling: { readonly isOn: boolean }) {
    this.labels = labels;
    this.#bounds = bounds;
    this.#sampling = sampling;
    this.counts = new Array(bounds.length + 1).fill(0);
  }

  observe(value: number): void {
    let bucket = 0;
    while (value > (this.#bounds[bucket] ?? Number.POSITIVE_INFINITY)) bucket++;
    this.counts[bucket] = (this.counts[bucket] ?? 0) + 1;
    this.sum += value;
    if (!this.#sampling.isOn) return;
    // Reservoir sampling: each value has the same chance to be in the sample.
    const seen = this.#sampledCount++;
    const index = seen < sampleSizeMax ? seen : Math.floor(Math.random() * (seen + 1));
    if (index < sampleSizeMax) this.#sample[index] = value;
  }

  /** Returns the sample and its part of all values since the last call, and begins a new one. */
  takeSample(): { readonly values: readonly number[]; readonly rate: number } {
    const values = this.#sample;
    const rate = values.length === 0 ? 1 : values.length / this.#sampledCount;
    this.#sample = [];
    this.#sampledCount = 0;
    return { values, rate };
  }
}

export class SeriesTable<Series> {
  readonly #labelNames: readonly string[];
  readonly #create: (labels: Labels) => Series;
  readonly #series = new Map<string, Series>();

  constructor(labelNames: readonly string[], create: (labels: Labels) => Series) {
    this.#labelNames = labelNames;
    this.#create = create;
    if (labelNames.length === 0) this.with();
  }

  /** The series with these label values, in the order of the names. Callers may keep it. */
  with(...values: readonly string[]): Series {
    const key = JSON.stringify(values);
    const known = this.#series.get(key);
    if (known !== undefined) return known;
    if (this.#series.size >= seriesMax && values.some((value) => value !== 'other'))
      return this.with(...values.map(() => 'other'));
    const labels = this.#labelNames.map((name, index) => [name, values[index] ?? '']);
    const series = this.#create(Object.fromEntries(labels));
    this.#series.set(key, series);
    return series;
  }

  all(): readonly Series[] {
    return [...this.#series.values()];
  }
}
