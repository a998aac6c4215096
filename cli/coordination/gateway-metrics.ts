/** The metrics of a gateway. */

import { counter, gauge, histogram, type Metric } from '../../base/metrics/metric.ts';
import { version } from '../../base/version.ts';
import { type GatewayView, outstandingOf } from '../../coordination/gateway/view.ts';
import { earliestExpiryMs } from '../../orderer/files/certificate-check.ts';
import { fileReloadMetric } from '../../orderer/host/operations/host-metrics.ts';
import type { GatewayFiles } from './gateway-files.ts';

/** `view`: undefined while the gateway reads its snapshot. */
export function gatewayMetrics(view: GatewayView | undefined, files: GatewayFiles): Metric[] {
  const isServing = view !== undefined && view.readiness.whyNotServing === undefined;
  return [
    gauge('verbatim_gateway_info', 'The version of the program.', [
      { labels: { version }, value: 1 },
    ]),
    gauge(
      'verbatim_gateway_serving',
      '1 while the gateway is ready for clients, and can have writes ordered.',
      isServing,
    ),
    gauge(
      'verbatim_gateway_resident_memory_bytes',
      'Memory of the process.',
      process.memoryUsage.rss(),
    ),
    ...fileMetrics(files),
    ...(view === undefined ? [] : [...clientMetrics(view), ...chainMetrics(view)]),
  ];
}

function fileMetrics({ tls, users }: GatewayFiles): Metric[] {
  const files = [tls, users].filter((each) => each !== undefined);
  return [
    gauge(
      'verbatim_gateway_certificate_expiry_timestamp_seconds',
      'The earliest expiry in the chain of --tls-cert.',
      tls && earliestExpiryMs(tls.live.get().cert) / 1000,
    ),
    fileReloadMetric(files.map(({ file, live }) => [file, live.rejection !== undefined])),
  ];
}

function clientMetrics(view: GatewayView): Metric[] {
  const { connections, admission, watches, buffers, limitLog, totals } = view;
  const reached = Array.from(limitLog.counts, ([limit, value]) => ({ labels: { limit }, value }));
  buffers.recount();
  return [
    gauge('verbatim_gateway_connections', 'Connections of clients.', connections.size),
    gauge('verbatim_gateway_connections_max', 'The limit for them.', admission.limits.all),
    gauge('verbatim_gateway_watches', 'Watches of the clients.', watches.count),
    gauge('verbatim_gateway_watch_bytes', 'Memory of these watches.', watches.bytes),
    gauge('verbatim_gateway_watch_bytes_max', 'The limit for it.', watches.bytesMax),
    gauge(
      'verbatim_gateway_buffered_bytes',
      'Memory of requests, and of replies that are unread.',
      buffers.bytes,
    ),
    gauge('verbatim_gateway_buffered_bytes_max', 'The limit for it.', buffers.bytesMax),
    gauge(
      'verbatim_gateway_outstanding_requests',
      'Requests without a reply.',
      outstandingOf(view),
    ),
    counter('verbatim_gateway_requests_total', 'Requests of clients, with pings.', totals.requests),
    histogram(
      'verbatim_gateway_request_duration_seconds',
      'Time from a request to its reply, without pings.',
      [totals.replySeconds],
    ),
    counter(
      'verbatim_gateway_limit_reached_total',
      'Connections and requests that a limit has ended.',
      reached,
    ),
    counter(
      'verbatim_gateway_authentication_failures_total',
      'Failed authentications of clients.',
      totals.authenticationFailures,
    ),
  ];
}

function chainMetrics({ follower, readiness }: GatewayView): Metric[] {
  const { appliedChain, sequencer, selector, snapshots, publisher } = follower;
  const { sessions, tree, limits } = appliedChain.state;
  return [
    gauge('verbatim_gateway_sessions', 'Sessions of all gateways.', sessions.size),
    gauge('verbatim_gateway_nodes', 'Nodes of the tree.', tree.size),
    gauge('verbatim_gateway_tree_bytes', 'Size of the tree.', tree.bytes),
    gauge('verbatim_gateway_tree_bytes_max', 'The limit for it.', limits.treeBytes),
    gauge(
      'verbatim_gateway_height',
      'Blocks that the gateway has applied.',
      appliedChain.head.height,
    ),
    gauge(
      'verbatim_gateway_unconfirmed_seconds',
      'How long the bundle under way has waited.',
      sequencer.waitingMs / 1000,
    ),
    gauge(
      'verbatim_gateway_orderers',
      'Orderers that the gateway was given.',
      readiness.ordererCount,
    ),
    gauge(
      'verbatim_gateway_orderers_ready',
      'Those that say that they are ready.',
      readiness.readyOrderers,
    ),
    gauge(
      'verbatim_gateway_orderers_oldest_block',
      'The first block that they have not pruned.',
      readiness.oldestBlock,
    ),
    gauge(
      'verbatim_gateway_snapshot_height',
      'The first block that the newest snapshot lacks.',
      snapshots.newest?.height ?? 0,
    ),
    gauge(
      'verbatim_gateway_snapshot_outdated',
      '1 if the orderers may prune that block, or the one after the newest snapshot in the chain.',
      snapshots.isOutdated || publisher.isOutdated,
    ),
    counter(
      'verbatim_gateway_snapshot_failures_total',
      'Snapshots that could not be written.',
      snapshots.failures,
    ),
    counter(
      'verbatim_gateway_heartbeats_total',
      'Bundles without operations.',
      sequencer.heartbeats,
    ),
    counter(
      'verbatim_gateway_invalid_blocks_total',
      'Invalid blocks that orderers have sent.',
      selector.invalidBlocks,
    ),
    counter(
      'verbatim_gateway_outdated_bundles_total',
      'Bundles of gateways that do not know the raised limits.',
      follower.outdatedBundles,
    ),
  ];
}
