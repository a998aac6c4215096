/** Metrics of the process that only Fabric's orderers have. */
import { PerformanceObserver } from 'node:perf_hooks';
import { gauge } from '../../base/metrics/metric.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { Version } from './version.ts';

export function addVersionMetric(metrics: MetricRegistry, { version }: Version): void {
  const values = [{ labels: { version }, value: 1 }];
  metrics.add(() => [gauge('fabric_version', 'The active version.', values)]);
}

/**
 * Fabric's orderers send this one to statsd servers only, and dashboards show it. Returns the function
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
