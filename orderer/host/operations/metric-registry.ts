/**
 * The one registry of a process, for orderers of both kinds and for gateways. Nothing is computed
 * until Prometheus or statsd asks: the registry then reads its sources, and prom-client merges their
 * values and writes the text.
 */
import { AggregatorRegistry, prometheusContentType } from 'prom-client';
import { counter, histogram, type Metric } from '../../observability/metric.ts';
import { CounterSeries, HistogramSeries, SeriesTable } from './series.ts';

export type MetricSource = () => readonly Metric[] | Promise<readonly Metric[]>;

export const metricsContentType = prometheusContentType;

/** Upper bounds in seconds, the default of Prometheus clients. */
const defaultBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export class MetricRegistry {
  readonly #sources: MetricSource[] = [];
  readonly #histograms = new Map<string, SeriesTable<HistogramSeries>>();
  readonly #sampling = { isOn: false };

  /** Several sources may have a metric of the same name, with other labels. */
  add(source: MetricSource): void {
    this.#sources.push(source);
  }

  counter(name: string, help: string, labelNames: readonly string[] = []) {
    const table = new SeriesTable(labelNames, (labels) => new CounterSeries(labels));
    this.add(() => [counter(name, help, table.all())]);
    return table;
  }

  histogram(
    name: string,
    help: string,
    labelNames: readonly string[] = [],
    bounds: readonly number[] = defaultBounds,
  ) {
    const table = new SeriesTable(
      labelNames,
      (labels) => new HistogramSeries(labels, bounds, this.#sampling),
    );
    this.add(() => [histogram(name, help, bounds, table.all())]);
    this.#histograms.set(name, table);
    return table;
  }

  /** Histograms keep a sample of their single values from now on, which statsd needs. */
  keepSamples(): void {
    this.#sampling.isOn = true;
  }

  /** The series of a histogram that was created here; none for one of another source. */
  seriesOf(name: string): readonly HistogramSeries[] {
    return this.#histograms.get(name)?.all() ?? [];
  }

  /** The present values of all sources, sorted by name. */
  async read(): Promise<readonly Metric[]> {
    const metrics = await Promise.all(this.#sources.map((source) => source()));
    return metrics.flat().sort((a, b) => (a.name < b.name ? -1 : Number(a.name > b.name)));
  }

  /** In the text format of Prometheus. */
  async text(): Promise<string> {
    const metrics = (await this.read()).map(({ values, ...metric }) => ({
      ...metric,
      values: values.map(({ labels = {}, ...value }) => ({ ...value, labels })),
      aggregator: 'sum',
    }));
    const text = await AggregatorRegistry.aggregate([metrics]).metrics();
    // Scripts take each line that is no comment for a value.
    return text.replaceAll('\n\n', '\n');
  }
}
