/** Counters, gauges and histograms, in the text format of Prometheus. */
import { ValueSample } from '../../../fabric/operations/value-sample.ts';

/**
 * Series of one metric. Label values can come from clients: all beyond this number share the series
 * whose labels are `other`.
 */
const seriesMax = 1_000;
/** Upper bounds in seconds, those of Fabric's histograms. */
const defaultBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export interface Counter {
  add(count?: number): void;
}

export interface Histogram {
  observe(value: number): void;
}

export interface Labelled<Series> {
  /** The series with these label values, in the order of the names. Callers may keep it. */
  with(...values: readonly string[]): Series;
}

export type Reading = { readonly labels: readonly string[]; readonly value: number };

export type HistogramReading = {
  readonly labels: readonly string[];
  /** Values per bucket; the last count is of those above all bounds. */
  readonly counts: readonly number[];
  readonly sum: number;
  /** Values since the sample was last taken. Empty unless `keepSamples` was called. */
  readonly sample: ValueSample;
};

export type Metric = {
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
} & (
  | { readonly kind: 'counter' | 'gauge'; readonly read: () => readonly Reading[] }
  | {
      readonly kind: 'histogram';
      readonly buckets: readonly number[];
      readonly read: () => readonly HistogramReading[];
    }
);

export class Metrics {
  readonly #metrics = new Map<string, Metric>();
  readonly #sampling = { isOn: false };

  counter(name: string, help: string, labelNames: readonly string[] = []): Labelled<Counter> {
    const series = new SeriesTable(labelNames, (labels) => new CounterSeries(labels));
    this.#add({ name, help, labelNames, kind: 'counter', read: () => series.all() });
    return series;
  }

  /** `read` is called whenever the metrics are written. */
  gauge(
    name: string,
    help: string,
    labelNames: readonly string[],
    read: () => readonly Reading[],
    kind: 'gauge' | 'counter' = 'gauge',
  ): void {
    this.#add({ name, help, labelNames, kind, read });
  }

  histogram(
    name: string,
    help: string,
    labelNames: readonly string[] = [],
    buckets: readonly number[] = defaultBuckets,
  ): Labelled<Histogram> {
    const series = new SeriesTable(
      labelNames,
      (labels) => new HistogramSeries(labels, buckets, this.#sampling),
    );
    this.#add({ name, help, labelNames, kind: 'histogram', buckets, read: () => series.all() });
    return series;
  }

  /** Histograms keep a sample of their single values from now on. */
  keepSamples(): void {
    this.#sampling.isOn = true;
  }

  /** All metrics, sorted by name. */
  all(): readonly Metric[] {
    const names = [...this.#metrics.keys()].sort();
    return names.map((name) => this.#metrics.get(name) as Metric);
  }

  /** All metrics that have a value, in the text format of Prometheus. */
  write(): string {
    const lines = this.all().flatMap((metric) => {
      const values = formatValues(metric);
      const { name, help, kind } = metric;
      return values.length === 0
        ? []
        : [`# HELP ${name} ${help}`, `# TYPE ${name} ${kind}`, ...values];
    });
    return lines.map((line) => `${line}\n`).join('');
  }

  #add(metric: Metric): void {
    const { name } = metric;
    if (this.#metrics.has(name)) throw new Error(`metric ${name} is defined twice`);
    this.#metrics.set(name, metric);
  }
}

class CounterSeries implements Counter, Reading {
  readonly labels: readonly string[];
  value = 0;

  constructor(labels: readonly string[]) {
    this.labels = labels;
  }

  add(count = 1): void {
    this.value += count;
  }
}

class HistogramSeries implements Histogram, HistogramReading {
  readonly labels: readonly string[];
  readonly counts: number[];
  sum = 0;
  readonly sample = new ValueSample();
  readonly #buckets: readonly number[];
  readonly #sampling: { readonly isOn: boolean };

  constructor(
    labels: readonly string[],
    buckets: readonly number[],
    sampling: { readonly isOn: boolean },
  ) {
    this.labels = labels;
    this.#buckets = buckets;
    this.#sampling = sampling;
    this.counts = new Array(buckets.length + 1).fill(0);
  }

  observe(value: number): void {
    const index = this.#buckets.findIndex((bound) => value <= bound);
    const bucket = index < 0 ? this.#buckets.length : index;
    this.counts[bucket] = (this.counts[bucket] ?? 0) + 1;
    this.sum += value;
    if (this.#sampling.isOn) this.sample.add(value);
  }
}

class SeriesTable<Series> implements Labelled<Series> {
  readonly #create: (labels: readonly string[]) => Series;
  readonly #series = new Map<string, Series>();

  constructor(labelNames: readonly string[], create: (labels: readonly string[]) => Series) {
    this.#create = create;
    if (labelNames.length === 0) this.with();
  }

  with(...values: readonly string[]): Series {
    const key = JSON.stringify(values);
    const known = this.#series.get(key);
    if (known !== undefined) return known;
    if (this.#series.size >= seriesMax && values.some((value) => value !== 'other'))
      return this.with(...values.map(() => 'other'));
    const series = this.#create(values);
    this.#series.set(key, series);
    return series;
  }

  all(): readonly Series[] {
    return [...this.#series.values()];
  }
}

function formatValues(metric: Metric): readonly string[] {
  const { name, labelNames } = metric;
  if (metric.kind !== 'histogram') {
    return metric
      .read()
      .map(({ labels, value }) => `${name}${formatLabels(labelNames, labels)} ${value}`);
  }
  return metric.read().flatMap(({ labels, counts, sum }) => {
    let total = 0;
    const lines = [...metric.buckets, '+Inf'].map((bound, index) => {
      total += counts[index] ?? 0;
      const bucket = formatLabels([...labelNames, 'le'], [...labels, String(bound)]);
      return `${name}_bucket${bucket} ${total}`;
    });
    const series = formatLabels(labelNames, labels);
    return [...lines, `${name}_sum${series} ${sum}`, `${name}_count${series} ${total}`];
  });
}

function formatLabels(names: readonly string[], values: readonly string[]): string {
  if (names.length === 0) return '';
  const pairs = names.map((name, index) => `${name}="${escapeLabel(values[index] ?? '')}"`);
  return `{${pairs.join(',')}}`;
}

function escapeLabel(value: string): string {
  return value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
}
