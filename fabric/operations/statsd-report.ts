/** The metrics as lines for a statsd server, with the names and formats of Fabric's orderers. */

import type { Labels } from '../../base/metrics/metric.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';

/** Fabric's namespaces. In statsd names they end with a dot, as in `grpc.server.`. */
const namespace = /^(?:consensus_[^_]+|go_mem|grpc_[^_]+|(?!fabric_)[^_]+)_/;
/** Characters with a meaning in a line or a name. */
const reserved = /[.|:\s]/g;

export type Report = {
  readonly lines: readonly string[];
  /** To be called when the server has the lines. Otherwise the next report repeats the counts. */
  readonly confirm: () => void;
};

export class StatsdReporter {
  readonly #metrics: MetricRegistry;
  readonly #prefix: string;
  /** What the server has of each counter. */
  readonly #sent = new Map<string, number>();

  /** `prefix`: of all names, with or without a dot at its end. */
  constructor(metrics: MetricRegistry, prefix: string) {
    this.#metrics = metrics;
    this.#prefix = prefix === '' || prefix.endsWith('.') ? prefix : `${prefix}.`;
    metrics.keepSamples();
  }

  /**
   * Counts since the last confirmed report, the present gauges, and the times since the last report.
   * Times are not repeated: a server takes them for times of the moment when they arrive.
   */
  async take(): Promise<Report> {
    const lines: string[] = [];
    const totals = new Map<string, number>();
    for (const metric of await this.#metrics.read()) {
      const name = this.#prefix + metric.name.replace(namespace, (it) => it.replaceAll('_', '.'));
      const nameWith = (labels: Labels = {}): string =>
        [name, ...Object.values(labels).map((value) => String(value).replace(reserved, '_'))].join(
          '.',
        );
      switch (metric.type) {
        case 'counter':
          for (const { labels, value } of metric.values) {
            const key = JSON.stringify([metric.name, labels]);
            const sent = this.#sent.get(key) ?? 0;
            // The counters of a channel begin at zero when it is opened again.
            const count = value < sent ? value : value - sent;
            totals.set(key, value);
            if (count > 0) lines.push(`${nameWith(labels)}:${count.toFixed(6)}|c`);
          }
          break;
        case 'gauge':
          // A server subtracts a value with a minus sign from the present one.
          for (const { labels, value } of metric.values)
            lines.push(`${nameWith(labels)}:${Math.max(0, value).toFixed(6)}|g`);
          break;
        case 'histogram':
          for (const { labels, sample } of metric.values) {
            const suffix = sample && sample.rate < 1 ? `|@${sample.rate.toFixed(9)}` : '';
            for (const value of sample?.values ?? [])
              lines.push(`${nameWith(labels)}:${value.toFixed(6)}|ms${suffix}`);
          }
          break;
        default:
          metric.type satisfies never;
      }
    }
    return {
      lines,
      confirm: () => {
        // A channel that has not answered in time keeps its totals.
        for (const [key, total] of totals) this.#sent.set(key, total);
      },
    };
  }
}
