/**
 * Counters and histograms. Unlike prom-client's own classes, they bound the number of series, take one value for many
 * transactions at once, and keep a sample of the values for StatsD.
 */
import type { Labels, MetricValue } from './metric.ts';

/**
 * Series of one metric. Label values can come from clients: all beyond this number share the series
 * whose labels are `other`.
 */
const seriesMax = 1_000;
/** Values in the sample of a histogram. */
const sampleSizeMax = 100;
/** In seconds, the default of Prometheus clients. */
const defaultBounds: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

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

export class HistogramSeries {
  /** Observations in each bucket alone; the last count is of those above all bounds. */
  readonly counts: number[];
  sum = 0;
  readonly #bounds: readonly number[];
  readonly #labels: Labels;
  readonly #sampling: { readonly isOn: boolean };
  #sample: number[] = [];
  #sampledCount = 0;

  /** `bounds`: the upper bound of each bucket, without the last one, which is infinite. */
  constructor(bounds = defaultBounds, sampling = { isOn: false }, labels: Labels = {}) {
    this.#bounds = bounds;
    this.#labels = labels;
    this.#sampling = sampling;
    this.counts = new Array(bounds.length + 1).fill(0);
  }

  /** The sample gets the value once, whatever the count. */
  observe(value: number, count = 1): void {
    let bucket = 0;
    while (value > (this.#bounds[bucket] ?? Number.POSITIVE_INFINITY)) bucket++;
    this.counts[bucket]! += count;
    this.sum += value * count;
    if (!this.#sampling.isOn) return;
    // Reservoir sampling: each value has the same chance to be in the sample.
    const seen = this.#sampledCount++;
    const index = seen < sampleSizeMax ? seen : Math.floor(Math.random() * (seen + 1));
    if (index < sampleSizeMax) this.#sample[index] = value;
  }

  /** Returns the values for a metric of this name, and begins a new sample. */
  read(name: string): MetricValue[] {
    const labels = this.#labels;
    const sample = { values: this.#sample, rate: this.#sample.length / this.#sampledCount || 1 };
    this.#sample = [];
    this.#sampledCount = 0;
    let count = 0;
    const buckets = [...this.#bounds, '+Inf'].map((le, index) => {
      count += this.counts[index]!;
      return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: this.sum },
      { metricName: `${name}_count`, labels, value: count, sample },
    ];
  }
}

export class SeriesTable<Series> {
  readonly all: Series[] = [];
  readonly #labelNames: readonly string[];
  readonly #create: (labels: Labels) => Series;
  readonly #byValues = new Map<string, Series>();

  constructor(labelNames: readonly string[], create: (labels: Labels) => Series) {
    this.#labelNames = labelNames;
    this.#create = create;
    if (labelNames.length === 0) this.with();
  }

  /** The series with these label values, in the order of the names. Callers may keep it. */
  with(...values: readonly string[]): Series {
    const key = JSON.stringify(values);
    const known = this.#byValues.get(key);
    if (known !== undefined) return known;
    if (this.all.length >= seriesMax && values.some((value) => value !== 'other'))
      return this.with(...values.map(() => 'other'));
    const labels = this.#labelNames.map((name, index) => [name, values[index] ?? '']);
    const series = this.#create(Object.fromEntries(labels));
    this.#byValues.set(key, series);
    this.all.push(series);
    return series;
  }
}
