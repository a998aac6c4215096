/** Collects the metrics of `GET /metrics`. Their names are a public interface. */
import type { Check, Metric } from '../../api/port.ts';
import type { Store } from '../../ledger/store/store.ts';
import type { Journal } from '../journal/journal.ts';
import type { Metrics } from '../observability/metrics.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';
import { type LocalStatus, localMetrics } from './local-status.ts';

export type MetricsSources = {
  readonly epochs: EpochManager;
  readonly store: Pick<Store, 'height' | 'oldest'>;
  readonly metrics: Metrics;
  readonly journal: Pick<Journal, 'waitMs' | 'statistics'>;
  readonly evidence: { readonly list: readonly unknown[] };
  readonly checks: readonly Check[];
  readonly localStatus?: () => LocalStatus;
};

/** Reasons for disconnects without a violation. */
const benignReasons = ['hangUp', 'silence'];
/** Reasons for disconnects because a peer violated the rules of shared memory. */
const violationReasons = ['packetRule', 'ringRule', 'macFailure', 'creditRule', 'noise'];
/** Counters of an RDMA NIC that can cause an alarm. */
const nicAlarms = ['refusedAccesses', 'disorderedPackets'];

const gauge = (name: string, help: string, value: number | boolean): Metric => ({
  name,
  help,
  kind: 'gauge',
  values: [{ value: Number(value) }],
});

const counter = (name: string, help: string, values: Metric['values']): Metric => ({
  name: `${name}_total`,
  help,
  kind: 'counter',
  values,
});

export function collectMetrics(sources: MetricsSources): Metric[] {
  return [
    ...consensusMetrics(sources),
    ...peerMetrics(sources),
    ...transportMetrics(sources),
    latencyMetric(sources),
    ...localMetrics(sources.localStatus?.()),
  ];
}

function latencyMetric({ metrics }: MetricsSources): Metric {
  const { buckets, sumSeconds } = metrics.statistics.histogram;
  return {
    name: 'certify_seconds',
    help: 'Time from the admission of a transaction at this orderer to its certificate.',
    kind: 'histogram',
    values: [
      ...buckets.map(({ boundSeconds, count }) => ({
        suffix: '_bucket',
        labels: { le: Number.isFinite(boundSeconds) ? boundSeconds : '+Inf' },
        value: count,
      })),
      { suffix: '_sum', value: sumSeconds },
      { suffix: '_count', value: buckets.at(-1)?.count ?? 0 },
    ],
  };
}

function consensusMetrics({
  epochs,
  store,
  metrics,
  journal,
  evidence,
  checks,
}: MetricsSources): Metric[] {
  const { channel, self } = epochs;
  const { consensus, pool } = channel;
  const { view, accepted, decided } = consensus;
  const isPrimary = consensus.primary === self;
  const total = (name: string, counterName: string, about: string): Metric =>
    counter(name, about, [{ value: metrics.get(counterName) }]);
  return [
    gauge('height', 'Number of certified blocks in the ledger.', store.height),
    gauge('oldest_block', 'First block that was not pruned.', store.oldest),
    gauge('view', 'Current view.', view),
    gauge('is_primary', '1 if this orderer is the primary of its view.', isPrimary),
    gauge(
      'is_changing_view',
      '1 while this orderer has left its view and not entered the next.',
      consensus.requestedView > view,
    ),
    gauge(
      'is_recovering',
      '1 if votes may have been lost: the orderer does not vote.',
      consensus.recovering,
    ),
    gauge(
      'is_catching_up',
      '1 while this orderer fetches blocks that it missed.',
      channel.isCatchingUp,
    ),
    gauge(
      'sequences_in_flight',
      'Sequences that are proposed and not decided.',
      Math.max(0, accepted - decided),
    ),
    gauge(
      'pool_envelopes',
      'Envelopes that were admitted here and are not certified.',
      pool.envelopes,
    ),
    gauge(
      'pool_bytes',
      'Bytes of envelopes that were admitted here and are not certified.',
      pool.bytes,
    ),
    total('batches', 'batches', 'Batches sealed by this orderer.'),
    total('sequences', 'sequences', 'Decided sequences.'),
    total('envelopes', 'envelopes', 'Certified envelopes.'),
    total('slow_primaries', 'slowPrimaries', 'Views in which the primary was slow.'),
    {
      name: 'check_passes',
      help: 'Readiness checks: 1 if it passes, 0 if the orderer is not ready because of it.',
      kind: 'gauge',
      values: checks.map(({ name, pass }) => ({ labels: { check: name }, value: Number(pass) })),
    },
    gauge(
      'disk_wait_seconds',
      'Duration of a durable write to the journal: usually, or of a slower one just now.',
      Math.max(journal.waitMs / 1_000, journal.statistics().syncMicros / 1_000_000),
    ),
    gauge(
      'evidence',
      'Stored proofs that an orderer signed contradicting statements.',
      evidence.list.length,
    ),
  ];
}

function peerMetrics({ epochs, store, metrics }: MetricsSources): Metric[] {
  const { channel, self, transport } = epochs;
  const peers = channel.config.consenters
    .map(({ id }, peer) => ({ id, peer, status: channel.consensus.peers[peer]?.status }))
    .filter(({ peer }) => peer !== self);
  const perPeer = (numberOf: (peer: (typeof peers)[number]) => number): Metric['values'] =>
    peers.map((peer) => ({ labels: { peer: peer.id }, value: numberOf(peer) }));
  const lagOf = (certified = 0): number => Math.max(0, store.height - channel.heightAt(certified));
  return [
    {
      name: 'peer_connected',
      help: '1 if the peer is connected.',
      kind: 'gauge',
      values: perPeer(({ peer }) => Number(transport.isConnected(peer))),
    },
    {
      name: 'peer_lag_blocks',
      help: 'Blocks that this orderer has and the peer lacks.',
      kind: 'gauge',
      values: perPeer(({ status }) => lagOf(status?.certified)),
    },
    counter(
      'suspicions',
      'Protocol violations and other faults, by peer; `all` if the peer is unknown.',
      metrics.withPrefix('suspicions.').map(([[reason = '', peer = ''], value]) => {
        return { labels: { reason, peer }, value };
      }),
    ),
  ];
}

/** Counted since the current config came into force. */
function transportMetrics({ epochs }: MetricsSources): Metric[] {
  const { transport, channel } = epochs;
  const counts = transport.counters();
  const perKind = (names: readonly string[]): Metric['values'] =>
    names.map((kind) => ({ labels: { kind }, value: counts[kind] ?? 0 }));
  const byPeer = (name: string): Metric['values'] =>
    channel.config.consenters.flatMap(({ id }, peer) => {
      const value = counts[`${name}.${peer}`];
      return value === undefined ? [] : [{ labels: { peer: id }, value }];
    });
  const total = (name: string): Metric['values'] => [{ value: counts[name] ?? 0 }];
  return [
    counter('connections', 'Connections to other orderers.', total('connections')),
    counter(
      'connection_ends',
      'Connections that the peer closed or that timed out.',
      perKind(benignReasons),
    ),
    counter(
      'disconnects',
      'Connections that ended without a violation by the peer.',
      byPeer('disconnects'),
    ),
    counter(
      'rdma_errors',
      'Connections closed because the peer violated a rule of shared memory.',
      perKind(violationReasons),
    ),
    counter(
      'offences',
      'Connections closed because the peer violated the protocol.',
      byPeer('offences'),
    ),
    counter(
      'strangers_refused',
      'Connections rejected because the other side did not authenticate as an orderer.',
      total('strangersRefused'),
    ),
    counter(
      'card_alarms',
      'Alarms because an RDMA NIC counted too many invalid packets or accesses.',
      perKind(nicAlarms),
    ),
    counter(
      'frames_read',
      'Large frames read from the memory of other orderers.',
      total('framesRead'),
    ),
    counter(
      'payload_passed_over',
      'Batches not sent to an orderer because its receive buffer was full.',
      total('payloadPassedOver'),
    ),
  ];
}
