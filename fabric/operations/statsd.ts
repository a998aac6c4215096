/** Sends the metrics to a statsd server at regular intervals. */

import { PerformanceObserver } from 'node:perf_hooks';
import { gauge, type Labels } from '../../base/metrics/metric.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { StatsdSettings } from '../settings/statsd-settings.ts';
import { sendByTcp, sendByUdp } from './statsd-connection.ts';

const senders = { tcp: sendByTcp, udp: sendByUdp } as const;
/** How long a server may take to refuse a report. */
const refusalMsMax = 1_000;

/**
 * A server that cannot be reached, or does not read, gets the counts as soon as it does again. Until
 * then one report at most is under way. `slowMs`: after this time the log names a server that has not
 * taken a report. Returns the function that ends it.
 */
export function startStatsd(
  metrics: MetricRegistry,
  settings: StatsdSettings,
  log: Log,
  slowMs = 10_000,
): () => void {
  const { network, address, writeIntervalMs, prefix } = settings;
  const server = `${address.host}:${address.port}`;
  const takeReport = createReporter(metrics, prefix);
  const refusalMs = Math.min(refusalMsMax, writeIntervalMs / 2);
  /** Set while a report is under way. */
  let sending: AbortController | undefined;
  let isFailing = false;

  const onFailure = (reason: string): void => {
    if (!isFailing)
      log({ level: 'warn', message: 'statsd server gets no metrics', server, reason });
    isFailing = true;
  };
  const report = async (): Promise<void> => {
    if (sending !== undefined) return;
    sending = new AbortController();
    const slowTimer = setTimeout(onFailure, slowMs, 'it does not read');
    const { signal } = sending;
    try {
      const { lines, confirm } = await takeReport();
      await senders[network](address, lines, { refusalMs, signal });
      confirm();
      if (isFailing) log({ level: 'info', message: 'statsd server gets metrics again', server });
      isFailing = false;
    } catch (error) {
      if (!signal.aborted) onFailure((error as Error).message);
    }
    clearTimeout(slowTimer);
    sending = undefined;
  };
  const timer = setInterval(() => void report(), writeIntervalMs);
  return () => {
    clearInterval(timer);
    sending?.abort();
  };
}

/** Fabric's namespaces. In statsd names they end with a dot, as in `grpc.server.`. */
const namespace = /^(?:consensus_[^_]+|go_mem|grpc_[^_]+|(?!fabric_)[^_]+)_/;
/** Characters with a meaning in a line or a name. */
const reserved = /[.|:\s]/g;

type Report = {
  readonly lines: readonly string[];
  /** To be called when the server has the lines. Otherwise the next report repeats the counts. */
  readonly confirm: () => void;
};

/**
 * Returns the function that takes the metrics as lines for a statsd server, with the names and formats of Fabric's
 * orderers. `prefix`: of all names, with or without a dot at its end.
 *
 * A report has the counts since the last confirmed one, the present gauges, and the times since the last report.
 * Times are not repeated: a server takes them for times of the moment when they arrive.
 */
export function createReporter(metrics: MetricRegistry, prefix: string): () => Promise<Report> {
  const start = prefix === '' || prefix.endsWith('.') ? prefix : `${prefix}.`;
  /** What the server has of each counter. */
  const confirmed = new Map<string, number>();
  metrics.keepSamples();
  return async () => {
    const lines: string[] = [];
    const totals = new Map<string, number>();
    for (const metric of await metrics.read()) {
      const name = start + metric.name.replace(namespace, (it) => it.replaceAll('_', '.'));
      const nameWith = (labels: Labels = {}): string =>
        [name, ...Object.values(labels).map((value) => String(value).replace(reserved, '_'))].join(
          '.',
        );
      switch (metric.type) {
        case 'counter':
          for (const { labels, value } of metric.values) {
            const key = JSON.stringify([metric.name, labels]);
            const sent = confirmed.get(key) ?? 0;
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
        for (const [key, total] of totals) confirmed.set(key, total);
      },
    };
  };
}

/**
 * Fabric's orderers send this metric to statsd servers only, and dashboards show it. Returns the function
 * that ends the counting.
 */
export function addCollectionCount(metrics: MetricRegistry): () => void {
  let count = 0;
  const observer = new PerformanceObserver((list) => {
    count += list.getEntries().length;
  });
  observer.observe({ entryTypes: ['gc'] });
  metrics.add(() => [gauge('go_mem_gc_completed_count', 'Completed garbage collections.', count)]);
  return () => observer.disconnect();
}
