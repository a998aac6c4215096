/** Collects the metrics of one channel, in its thread. Their names are a public interface. */
import { counter, gauge, histogram, type Metric } from '../../base/metrics/metric.ts';
import { reportedHeight } from './cluster-status.ts';
import type { ApiDependencies } from './dependencies.ts';

/** Reasons for disconnects without a violation. */
const benignReasons = ['hangUp', 'silence'];
/** Reasons for disconnects because a peer violated the rules of shared memory. */
const violationReasons = ['packetRule', 'ringRule', 'macFailure', 'creditRule', 'noise'];
/** Counters of an RDMA NIC that can cause an alarm. */
const nicAlarms = ['refusedAccesses', 'disorderedPackets'];

export function collectMetrics(sources: ApiDependencies): Metric[] {
  return [
    ...consensusMetrics(sources),
    ...peerMetrics(sources),
    ...transportMetrics(sources),
    ...counterMetrics(sources),
    histogram(
      'verbatim_certify_seconds',
      'Time from the admission of a transaction at this orderer to its certificate.',
      [sources.metrics.statistics.histogram],
    ),
  ];
}

function consensusMetrics({
  epochs,
  store,
  metrics,
  journal,
  evidence,
}: ApiDependencies): Metric[] {
  const { channel, self } = epochs;
  const { consensus, pool } = channel;
  const { view, accepted, decided } = consensus;
  const isPrimary = consensus.primary === self;
  return [
    gauge('verbatim_height', 'Number of certified blocks in the ledger.', store.height),
    gauge('verbatim_oldest_block', 'First block that was not pruned.', store.oldest),
    gauge(
      'verbatim_log_height',
      'Number of blocks in the Merkle tree of the transparency log. Proofs need it to follow verbatim_height.',
      epochs.transparencyLog.height,
    ),
    gauge('verbatim_view', 'Current view.', view),
    gauge('verbatim_is_primary', '1 if this orderer is the primary of its view.', isPrimary),
    gauge(
      'verbatim_is_changing_view',
      '1 while this orderer has left its view and not entered the next.',
      consensus.requestedView > view,
    ),
    gauge(
      'verbatim_is_recovering',
      '1 if votes may have been lost: the orderer does not vote.',
      consensus.recovering,
    ),
    gauge(
      'verbatim_is_catching_up',
      '1 while this orderer fetches blocks that it missed.',
      channel.isCatchingUp,
    ),
    gauge(
      'verbatim_sequences_in_flight',
      'Sequences that are proposed and not decided.',
      Math.max(0, accepted - decided),
    ),
    gauge(
      'verbatim_pool_envelopes',
      'Envelopes that were admitted here and are not certified.',
      pool.envelopes,
    ),
    gauge(
      'verbatim_pool_bytes',
      'Bytes of envelopes that were admitted here and are not certified.',
      pool.bytes,
    ),
    counter('verbatim_batches_total', 'Batches sealed by this orderer.', metrics.get('batches')),
    counter(
      'verbatim_carried_by_others_total',
      'Envelopes of Broadcast that this orderer found in the chain, or in the decided batches of other orderers.',
      metrics.get('carriedByOthers'),
    ),
    counter('verbatim_sequences_total', 'Decided sequences.', metrics.get('sequences')),
    counter(
      'verbatim_fast_decisions_total',
      'Sequences that were decided on the fast path, since the start or the last config.',
      consensus.fastDecisions,
    ),
    counter('verbatim_envelopes_total', 'Certified envelopes.', metrics.get('envelopes')),
    counter(
      'verbatim_slow_primaries_total',
      'Views in which the primary was slow.',
      metrics.get('slowPrimaries'),
    ),
    gauge(
      'verbatim_disk_wait_seconds',
      'Duration of a durable write to the journal: usually, or of a slower one just now.',
      Math.max(journal.waitMs / 1_000, journal.statistics().syncMicros / 1_000_000),
    ),
    gauge(
      'verbatim_evidence',
      'Stored proofs that an orderer signed contradicting statements.',
      evidence.list.length,
    ),
  ];
}

function peerMetrics({ epochs, store, metrics }: ApiDependencies): Metric[] {
  const { channel, self } = epochs;
  const perPeer = (numberOf: (peer: number) => number): Metric['values'] =>
    channel.config.consenters.flatMap(({ id }, peer) =>
      peer === self ? [] : { labels: { peer: id }, value: numberOf(peer) },
    );
  return [
    gauge(
      'verbatim_peer_connected',
      '1 if the peer is connected.',
      perPeer((peer) => Number(channel.transport.isConnected(peer))),
    ),
    gauge(
      'verbatim_peer_lag_blocks',
      'Blocks that this orderer has and the peer lacks.',
      perPeer((peer) => Math.max(0, store.height - reportedHeight(channel, peer))),
    ),
    counter(
      'verbatim_suspicions_total',
      'Protocol violations and other faults, by peer; `all` if the peer is unknown.',
      metrics.withPrefix('suspicions.').map(([[reason = '', peer = ''], value]) => {
        return { labels: { reason, peer }, value };
      }),
    ),
  ];
}

function counterMetrics({ epochs, metrics }: ApiDependencies): Metric[] {
  if (epochs.channel.config.faultModel.name !== 'hybrid' || epochs.self < 0) return [];
  return [
    gauge(
      'verbatim_counter_reachable',
      '1 if the trusted counter of this orderer answers.',
      epochs.counter.status.kind === 'reachable',
    ),
    counter(
      'verbatim_counter_calls_total',
      'Calls of the trusted counter, by kind.',
      metrics
        .withPrefix('counterCalls.')
        .map(([[kind = ''], value]) => ({ labels: { kind }, value })),
    ),
    histogram(
      'verbatim_counter_call_seconds',
      'Time from a call of the trusted counter to its answer.',
      [metrics.counterSeconds],
    ),
  ];
}

/** Counted since the current config came into force. */
function transportMetrics({ epochs }: ApiDependencies): Metric[] {
  const { channel } = epochs;
  const counts = channel.transport.counters();
  const perKind = (names: readonly string[]): Metric['values'] =>
    names.map((kind) => ({ labels: { kind }, value: counts[kind] ?? 0 }));
  const byPeer = (name: string): Metric['values'] =>
    channel.config.consenters.flatMap(({ id }, peer) => {
      const value = counts[`${name}.${peer}`];
      return value === undefined ? [] : [{ labels: { peer: id }, value }];
    });
  const total = (name: string): number => counts[name] ?? 0;
  return [
    counter('verbatim_connections_total', 'Connections to other orderers.', total('connections')),
    counter(
      'verbatim_connection_ends_total',
      'Connections that the peer closed or that timed out.',
      perKind(benignReasons),
    ),
    counter(
      'verbatim_disconnects_total',
      'Connections that ended without a violation by the peer.',
      byPeer('disconnects'),
    ),
    counter(
      'verbatim_rdma_errors_total',
      'Connections closed because the peer violated a rule of shared memory.',
      perKind(violationReasons),
    ),
    counter(
      'verbatim_offences_total',
      'Connections closed because the peer violated the protocol.',
      byPeer('offences'),
    ),
    counter(
      'verbatim_strangers_refused_total',
      'Connections rejected because the other side did not authenticate as an orderer.',
      total('strangersRefused'),
    ),
    counter(
      'verbatim_card_alarms_total',
      'Alarms because an RDMA NIC counted too many invalid packets or accesses.',
      perKind(nicAlarms),
    ),
    counter(
      'verbatim_frames_read_total',
      'Large frames read from the memory of other orderers.',
      total('framesRead'),
    ),
    counter(
      'verbatim_payload_passed_over_total',
      'Batches not sent to an orderer because its receive buffer was full.',
      total('payloadPassedOver'),
    ),
  ];
}
