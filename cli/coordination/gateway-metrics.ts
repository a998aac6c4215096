/** The metrics of a gateway. */
import type { Metric } from '../../api/port.ts';
import { latencyBoundsMs, type Totals } from '../../coordination/gateway/statistics.ts';
import { type GatewayView, outstandingOf } from '../../coordination/gateway/view.ts';
import { earliestExpiryMs } from '../../orderer/files/certificate-check.ts';
import { version } from '../../orderer/runtime/version.ts';
import type { GatewayFiles } from './gateway-files.ts';

const metricOf =
  (kind: Metric['kind']) =>
  (name: string, value: number | boolean | Metric['values'], help: string): Metric => ({
    name: `gateway_${name}`,
    help,
    kind,
    values: typeof value === 'object' ? value : [{ value: Number(value) }],
  });
const [gauge, counter, histogram] = [metricOf('gauge'), metricOf('counter'), metricOf('histogram')];

/** `view`: undefined while the gateway reads its snapshot. */
export function gatewayMetrics(view: GatewayView | undefined, files: GatewayFiles): Metric[] {
  const isServing = view !== undefined && view.readiness.whyNotServing === undefined;
  return [
    gauge('info', [{ labels: { version }, value: 1 }], 'The version of the program.'),
    gauge(
      'serving',
      isServing,
      '1 while the gateway is ready for clients, and can have writes ordered.',
    ),
    gauge('resident_memory_bytes', process.memoryUsage.rss(), 'Memory of the process.'),
    ...fileMetrics(files),
    ...(view === undefined ? [] : [...clientMetrics(view), ...chainMetrics(view)]),
  ];
}

function fileMetrics({ tls, users }: GatewayFiles): Metric[] {
  const expiry = tls ? [{ value: earliestExpiryMs(tls.live.get().cert.toString()) / 1000 }] : [];
  const values = [tls, users]
    .filter((each) => each !== undefined)
    .map(({ file, live }) => ({ labels: { file }, value: Number(live.rejection !== undefined) }));
  const help = '1 while a changed file is rejected, and its previous content stays in force.';
  return [
    gauge(
      'certificate_expiry_timestamp_seconds',
      expiry,
      'The earliest expiry in the chain of --tls-cert.',
    ),
    { name: 'file_reload_failed', help, kind: 'gauge', values },
  ];
}

function clientMetrics(view: GatewayView): Metric[] {
  const { connections, admission, watches, buffers, limitLog, totals } = view;
  const reached = Array.from(limitLog.counts, ([limit, value]) => ({ labels: { limit }, value }));
  buffers.recount();
  return [
    gauge('connections', connections.size, 'Connections of clients.'),
    gauge('connections_max', admission.limits.all, 'The limit for them.'),
    gauge('watches', watches.count, 'Watches of the clients.'),
    gauge('watch_bytes', watches.bytes, 'Memory of these watches.'),
    gauge('watch_bytes_max', watches.bytesMax, 'The limit for it.'),
    gauge('buffered_bytes', buffers.bytes, 'Memory of requests, and of replies that are unread.'),
    gauge('buffered_bytes_max', buffers.bytesMax, 'The limit for it.'),
    gauge('outstanding_requests', outstandingOf(view), 'Requests without a reply.'),
    counter('requests_total', totals.requests, 'Requests of clients, with pings.'),
    histogram(
      'request_duration_seconds',
      durations(totals),
      'Time from a request to its reply, without pings.',
    ),
    counter('limit_reached_total', reached, 'Connections and requests that a limit has ended.'),
    counter(
      'authentication_failures_total',
      totals.authenticationFailures,
      'Failed authentications of clients.',
    ),
  ];
}

function durations({ replies, latencyMs }: Totals): Metric['values'] {
  let count = 0;
  const buckets = Array.from(replies, (inBucket, index) => {
    const boundMs = latencyBoundsMs[index];
    count += inBucket;
    return { suffix: '_bucket', labels: { le: boundMs ? boundMs / 1000 : '+Inf' }, value: count };
  });
  return [
    ...buckets,
    { suffix: '_sum', value: latencyMs / 1000 },
    { suffix: '_count', value: count },
  ];
}

function chainMetrics({ follower, readiness }: GatewayView): Metric[] {
  const { replica, sequencer, selector, snapshots } = follower;
  const { sessions, tree, limits } = replica.state;
  return [
    gauge('sessions', sessions.size, 'Sessions of all gateways.'),
    gauge('nodes', tree.size, 'Nodes of the tree.'),
    gauge('tree_bytes', tree.bytes, 'Size of the tree.'),
    gauge('tree_bytes_max', limits.treeBytes, 'The limit for it.'),
    gauge('height', replica.head.height, 'Blocks that the gateway has applied.'),
    gauge(
      'unconfirmed_seconds',
      sequencer.waitingMs / 1000,
      'How long the bundle under way has waited.',
    ),
    gauge('orderers', readiness.ordererCount, 'Orderers that the gateway was given.'),
    gauge('orderers_ready', readiness.readyOrderers, 'Those that say that they are ready.'),
    gauge(
      'orderers_oldest_block',
      readiness.oldestBlock,
      'The first block that they have not pruned.',
    ),
    gauge(
      'snapshot_height',
      snapshots.newest?.height ?? 0,
      'The first block that the newest snapshot lacks.',
    ),
    gauge('snapshot_outdated', snapshots.isOutdated, '1 if the orderers may prune that block.'),
    counter('snapshot_failures_total', snapshots.failures, 'Snapshots that could not be written.'),
    counter('heartbeats_total', sequencer.heartbeats, 'Bundles without operations.'),
    counter(
      'invalid_blocks_total',
      selector.invalidBlocks,
      'Invalid blocks that orderers have sent.',
    ),
    counter(
      'outdated_bundles_total',
      follower.outdatedBundles,
      'Bundles of gateways that do not know the raised limits.',
    ),
  ];
}
