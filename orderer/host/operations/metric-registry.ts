/**
 * The one registry of a process, for orderers of both kinds and for gateways. Nothing is computed
 * until Prometheus or statsd asks: the registry then reads its sources, and prom-client writes the text.
 */
import { type Metric as Collector, prometheusContentType, Registry } from 'prom-client';
import {
  counter,
  histogram,
  type Labels,
  type Metric,
  sumMetrics,
} from '../../../base/metrics/metric.ts';
import { CounterSeries, HistogramSeries, SeriesTable } from '../../../base/metrics/series.ts';

type MetricSource = () => readonly Metric[] | Promise<readonly Metric[]>;

export const metricsContentType = prometheusContentType;

export class MetricRegistry {
  readonly #sources: MetricSource[] = [];
  readonly #sampling = { isOn: false };

  /** Several sources may have a metric of the same name. Counts with the same labels are added up. */
  add(source: MetricSource): void {
    this.#sources.push(source);
  }

  counter(name: string, help: string, labelNames: readonly string[] = []) {
    const table = new SeriesTable(labelNames, (labels) => new CounterSeries(labels));
    this.add(() => [counter(name, help, table.all)]);
    return table;
  }

  histogram(name: string, help: string, labelNames: readonly string[] = [], bounds?: number[]) {
    const create = (labels: Labels) => new HistogramSeries(bounds, this.#sampling, labels);
    const table = new SeriesTable(labelNames, create);
    this.add(() => [histogram(name, help, table.all)]);
    return table;
  }

  /** Histograms keep a sample of their single values from now on, which statsd needs. */
  keepSamples(): void {
    this.#sampling.isOn = true;
  }

  /** The present values of all sources, with one entry for each name, sorted by name. */
  async read(): Promise<readonly Metric[]> {
    const metrics = await Promise.all(this.#sources.map((source) => source()));
    return sumMetrics(metrics.flat()).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** In the text format of Prometheus. */
  async text(): Promise<string> {
    const registry = new Registry();
    // A collector needs a name and `get`. Only prom-client's types ask for its own classes.
    for (const metric of await this.read())
      registry.registerMetric({ name: metric.name, get: () => metric } as unknown as Collector);
    // Scripts take each line that is no comment for a value.
    return (await registry.metrics()).replaceAll('\n\n', '\n');
  }
}
