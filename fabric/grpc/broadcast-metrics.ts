/** Metrics of Broadcast, with Fabric's names. */
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { type Status, statusNames } from './responses.ts';

const labelNames = ['channel', 'type', 'status'];

export type BroadcastMetrics = ReturnType<typeof createBroadcastMetrics>;

export function createBroadcastMetrics(metrics: MetricRegistry) {
  const validation = metrics.histogram(
    'broadcast_validate_duration',
    'The time to validate a transaction in seconds.',
    labelNames,
  );
  const ordering = metrics.histogram(
    'broadcast_enqueue_duration',
    'The time to enqueue a transaction in seconds.',
    labelNames,
  );
  const count = metrics.counter(
    'broadcast_processed_count',
    'The number of transactions processed.',
    labelNames,
  );
  return {
    /**
     * Times are those of `performance.now()`. `validatedAt`: when the channel got the envelope;
     * undefined if it did not.
     */
    record(channel: string, type: string, code: Status, startedAt: number, validatedAt?: number) {
      const status = statusNames[code];
      const now = performance.now();
      validation.with(channel, type, status).observe(((validatedAt ?? now) - startedAt) / 1000);
      if (validatedAt !== undefined)
        ordering.with(channel, type, status).observe((now - validatedAt) / 1000);
      count.with(channel, type, status).add();
    },
  };
}
