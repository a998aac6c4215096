/** Metrics of the process, with the names that Prometheus clients share, and Fabric's of the version. */
import { readdirSync } from 'node:fs';
import { PerformanceObserver } from 'node:perf_hooks';
import type { Metrics } from '../../orderer/host/operations/metric-registry.ts';
import type { Version } from './version.ts';

export function addProcessMetrics(metrics: Metrics, { version }: Version): void {
  const startSeconds = Math.round(Date.now() / 1_000 - process.uptime());
  const add = (name: string, help: string, read: () => number, kind?: 'counter'): void =>
    metrics.gauge(`process_${name}`, help, [], () => [{ labels: [], value: read() }], kind);
  add('cpu_seconds_total', 'CPU time of all threads in seconds.', cpuSeconds, 'counter');
  add('resident_memory_bytes', 'Resident memory in bytes.', () => process.memoryUsage.rss());
  add('open_fds', 'Open file descriptors.', () => readdirSync('/proc/self/fd').length);
  add('start_time_seconds', 'Start of the process in Unix time.', () => startSeconds);
  metrics.gauge('fabric_version', 'The active version.', ['version'], () => [
    { labels: [version], value: 1 },
  ]);
}

/**
 * Fabric's orderers send this one to statsd servers only, and dashboards show it. Returns the function
 * that ends the counting.
 */
export function addCollectionCount(metrics: Metrics): () => void {
  let count = 0;
  const observer = new PerformanceObserver((list) => {
    count += list.getEntries().length;
  });
  observer.observe({ entryTypes: ['gc'] });
  metrics.gauge('go_mem_gc_completed_count', 'Completed garbage collections.', [], () => [
    { labels: [], value: count },
  ]);
  return () => observer.disconnect();
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000_000;
}
