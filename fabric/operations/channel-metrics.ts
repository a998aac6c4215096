/** Metrics of the channels, with the names that dashboards for Fabric's orderers use. */

import { counter, gauge } from '../../api/metrics/metric.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { DurationName } from '../../orderer/observability/metrics.ts';
import type { Channel, Registrar } from '../channels/channel.ts';

const relations = { consenter: 1, follower: 2 } as const;
const statuses = { inactive: 0, active: 1, onboarding: 2, failed: 3 } as const;

/** Returns the function that records durations. `find` returns a channel by its name. */
export function addDurations(
  metrics: MetricRegistry,
  find: (channel: string) => Channel | undefined,
): (channel: string, name: DurationName, seconds: readonly number[]) => void {
  const histograms = {
    batchFill: metrics.histogram(
      'blockcutter_block_fill_duration',
      'Seconds from the first transaction of a batch of this orderer until the batch is sealed.',
      ['channel'],
    ),
    blockStorage: metrics.histogram(
      'ledger_blockstorage_commit_time',
      'Seconds from the certificate of a block until it is on disk.',
      ['channel'],
      [0.005, 0.01, 0.015, 0.05, 0.1, 1, 10],
    ),
    journalWrite: metrics.histogram(
      'consensus_etcdraft_data_persist_duration',
      'Seconds that a durable write of the journal takes.',
      ['channel'],
    ),
  };
  return (channel, name, seconds) => {
    if (name === 'journalWrite' && find(channel)?.config.consensus.type !== 'etcdraft') return;
    const series = histograms[name].with(channel);
    for (const value of seconds) series.observe(value);
  };
}

/** The counters of Raft channels, without their prefix. */
const raftCounters: readonly (readonly [string, string, (channel: Channel) => number])[] = [
  [
    'leader_changes',
    'Changes of the primary since the start.',
    ({ consenters }) => consenters.leaderChanges,
  ],
  [
    'normal_proposals_received',
    'Transactions that Broadcast has passed to the channel.',
    ({ submitted }) => submitted.transactions,
  ],
  [
    'config_proposals_received',
    'Configs that were passed to the channel.',
    ({ submitted }) => submitted.configs,
  ],
  [
    'proposal_failures',
    'Transactions and configs that the channel could not take.',
    ({ submitted }) => submitted.failures,
  ],
];

export function addChannelMetrics(
  metrics: MetricRegistry,
  registrar: Pick<Registrar, 'channels'>,
): void {
  const perChannel = (
    name: string,
    help: string,
    read: (channel: Channel) => number,
    isIncluded: (channel: Channel) => boolean = () => true,
    create = gauge,
  ): void =>
    metrics.add(() => {
      const values = registrar.channels
        .filter(isIncluded)
        .map((channel) => ({ labels: { channel: channel.name }, value: read(channel) }));
      return [create(name, help, values)];
    });
  perChannel('ledger_blockchain_height', 'Blocks in the ledger.', ({ height }) => height);
  perChannel(
    'participation_consensus_relation',
    'Relation of this orderer to the channel: 1 consenter, 2 follower.',
    ({ relation }) => relations[relation],
  );
  perChannel(
    'participation_status',
    'Status of the channel here: 0 inactive, 1 active, 2 onboarding, 3 failed.',
    ({ status }) => statuses[status],
  );
  for (const type of ['BFT', 'etcdraft']) {
    const isConsenter = ({ relation, config }: Channel): boolean =>
      relation === 'consenter' && config.consensus.type === type;
    perChannel(
      `consensus_${type}_cluster_size`,
      'Consenters of the channel.',
      ({ config }) => config.consenters.length,
      isConsenter,
    );
    perChannel(
      `consensus_${type}_committed_block_number`,
      'Number of the newest block.',
      ({ height }) => height - 1,
      isConsenter,
    );
    perChannel(
      `consensus_${type}_is_leader`,
      '1 if this orderer is the primary.',
      ({ consenters: { leader, self } }) => Number(leader !== 0 && leader === self),
      isConsenter,
    );
    if (type === 'etcdraft') {
      for (const [name, help, read] of raftCounters)
        perChannel(`consensus_etcdraft_${name}`, help, read, isConsenter, counter);
      perChannel(
        'consensus_etcdraft_active_nodes',
        'Consenters that this orderer reaches, itself included.',
        ({ consenters }) => consenters.active.filter(Boolean).length,
        isConsenter,
      );
    } else {
      perChannel(
        'consensus_BFT_leader_id',
        'Consenter id of the primary, 0 if there is none.',
        ({ consenters }) => consenters.leader,
        isConsenter,
      );
    }
  }
}
