/** Metrics of Deliver, with Fabric's names. Only peers have filtered blocks and private data. */
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';

const labelNames = ['channel', 'filtered', 'data_type'];
const labelValues = ['false', 'block'];

export type DeliverMetrics = ReturnType<typeof createDeliverMetrics>;

export function createDeliverMetrics(metrics: MetricRegistry) {
  const opened = metrics.counter('deliver_streams_opened', 'Streams of Deliver that were opened.');
  const closed = metrics.counter('deliver_streams_closed', 'Streams of Deliver that were closed.');
  const received = metrics.counter('deliver_requests_received', 'Requests to Deliver.', labelNames);
  const completed = metrics.counter(
    'deliver_requests_completed',
    'Completed requests to Deliver.',
    [...labelNames, 'success'],
  );
  const blocks = metrics.counter('deliver_blocks_sent', 'Blocks that Deliver sent.', labelNames);
  return {
    onStreamOpened: () => opened.with().add(),
    onStreamClosed: () => closed.with().add(),
    onRequest: (channel: string) => received.with(channel, ...labelValues).add(),
    onRequestCompleted: (channel: string, isSuccess: boolean) =>
      completed.with(channel, ...labelValues, String(isSuccess)).add(),
    onBlockSent: (channel: string) => blocks.with(channel, ...labelValues).add(),
  };
}
