/**
 * The values of a Prometheus metric at one moment, in the form in which prom-client exchanges them
 * between processes. They are plain data, so that the thread of a channel can send them to the
 * registry (`orderer/host/operations/`) without loading the library.
 */

export type Labels = Readonly<Record<string, string | number>>;

export type MetricValue = {
  readonly value: number;
  readonly labels?: Labels;
  /** Of a histogram: the name with `_bucket`, `_sum` or `_count`. */
  readonly metricName?: string;
  /** With the `_count` of a histogram: values since the last reading, and their part of all those. */
  readonly sample?: { readonly values: readonly number[]; readonly rate: number };
};

export type Metric = {
  readonly name: string;
  /** One sentence or phrase, ending with a full stop. */
  readonly help: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly values: readonly MetricValue[];
};

/** One value without labels, several with labels, or undefined for none. */
type Values = number | boolean | readonly MetricValue[] | undefined;

const metricOf =
  (type: Metric['type']) =>
  (name: string, help: string, values: Values = []): Metric => ({
    name,
    help,
    type,
    values: typeof values === 'object' ? values : [{ value: Number(values) }],
  });

export const gauge = metricOf('gauge');
export const counter = metricOf('counter');

export const histogram = (
  name: string,
  help: string,
  series: readonly { read(name: string): readonly MetricValue[] }[],
): Metric => ({ name, help, type: 'histogram', values: series.flatMap((each) => each.read(name)) });

/** Puts labels before those that the values have. */
export const withLabels = (metrics: readonly Metric[], added: Labels): Metric[] =>
  metrics.map(({ values, ...metric }) => ({
    ...metric,
    values: values.map((value) => ({ ...value, labels: { ...added, ...value.labels } })),
  }));

/** Joins the metrics that have the same name, and adds up their values that have the same labels. */
export function sumMetrics(metrics: readonly Metric[]): Metric[] {
  const byName = new Map<string, { metric: Metric; series: Map<string, MetricValue> }>();
  for (const metric of metrics) {
    const entry = byName.get(metric.name) ?? { metric, series: new Map() };
    byName.set(metric.name, entry);
    for (const value of metric.values) {
      const key = JSON.stringify([value.metricName, value.labels]);
      const known = entry.series.get(key);
      // Two sources of one gauge report the same thing, such as the expiry of one file.
      const before = metric.type === 'gauge' ? 0 : (known?.value ?? 0);
      entry.series.set(key, { ...value, value: before + value.value });
    }
  }
  return [...byName.values()].map(({ metric, series }) => ({
    ...metric,
    values: [...series.values()],
  }));
}
