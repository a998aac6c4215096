/** Dashboards that were made for Fabric's orderers select the metrics of Deliver by their labels. */
import t from 'tap';
import { createDeliverMetrics } from '../../../fabric/grpc/service-metrics.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';

t.test("gRPC metrics: those of Deliver have Fabric's names and labels", async (t) => {
  const registry = new MetricRegistry();
  const metrics = createDeliverMetrics(registry);
  metrics.onStreamOpened();
  metrics.onRequest('sales');
  metrics.onBlockSent('sales');
  metrics.onRequestCompleted('sales', true);
  const labels = 'channel="sales",filtered="false",data_type="block"';
  t.strictSame((await registry.text()).match(/^deliver_.*$/gm), [
    `deliver_blocks_sent{${labels}} 1`,
    `deliver_requests_completed{${labels},success="true"} 1`,
    `deliver_requests_received{${labels}} 1`,
    'deliver_streams_closed 0',
    'deliver_streams_opened 1',
  ]);
});
