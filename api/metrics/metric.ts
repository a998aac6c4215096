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

/** The observations of one series of a histogram. */
export type Distribution = {
  readonly labels?: Labels;
  /** Observations in each bucket alone; the last count is of those above all bounds. */
  readonly counts: ArrayLike<number>;
  readonly sum: number;
};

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

/** `bounds`: the upper bound of each bucket, without the last one, which is infinite. */
export function histogram(
  name: string,
  help: string,
  bounds: readonly number[],
  series: readonly Distribution[],
): Metric {
  const values = series.flatMap(({ labels = {}, counts, sum }) => {
    let count = 0;
    const buckets = [...bounds, '+Inf'].map((le, index) => {
      count += counts[index] ?? 0;
      return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: sum },
      { metricName: `${name}_count`, labels, value: count },
    ];
  });
  return { name, help, type: 'histogram', values };
}
