/** Metrics of the channels, with the names that dashboards for Fabric's orderers use. */
import { counter, gauge, type Metric, withLabels } from '../../base/metrics/metric.ts';
import { type Channel, isRaft } from '../channels/channel.ts';

const relations = { consenter: 1, follower: 2 } as const;
const statuses = { inactive: 0, active: 1, onboarding: 2, failed: 3 } as const;

/** Those that the main thread knows. `fabric/channels/durations.ts` has those of a channel's thread. */
export const fabricMetrics = (channels: readonly Channel[]): Metric[] =>
  channels.flatMap((channel) => withLabels(metricsOf(channel), { channel: channel.name }));

function metricsOf(channel: Channel): Metric[] {
  const { height, relation, status } = channel;
  return [
    gauge('ledger_blockchain_height', 'Blocks in the ledger.', height),
    gauge(
      'participation_consensus_relation',
      'Relation of this orderer to the channel: 1 consenter, 2 follower.',
      relations[relation],
    ),
    gauge(
      'participation_status',
      'Status of the channel here: 0 inactive, 1 active, 2 onboarding, 3 failed.',
      statuses[status],
    ),
    ...(relation === 'consenter' ? consenterMetrics(channel) : []),
  ];
}

function consenterMetrics(channel: Channel): Metric[] {
  const { config, height, consenters } = channel;
  const { leader, self } = consenters;
  const prefix = isRaft(channel) ? 'consensus_etcdraft' : 'consensus_BFT';
  return [
    gauge(`${prefix}_cluster_size`, 'Consenters of the channel.', config.consenters.length),
    gauge(`${prefix}_committed_block_number`, 'Number of the newest block.', height - 1),
    gauge(
      `${prefix}_is_leader`,
      '1 if this orderer is the primary.',
      leader > 0 && leader === self,
    ),
    ...(isRaft(channel)
      ? raftMetrics(channel)
      : [gauge(`${prefix}_leader_id`, 'Consenter id of the primary, 0 if there is none.', leader)]),
  ];
}

function raftMetrics({ consenters, submitted }: Channel): Metric[] {
  return [
    counter(
      'consensus_etcdraft_leader_changes',
      'Changes of the primary since the start.',
      consenters.leaderChanges,
    ),
    counter(
      'consensus_etcdraft_normal_proposals_received',
      'Transactions that Broadcast has passed to the channel.',
      submitted.transactions,
    ),
    counter(
      'consensus_etcdraft_config_proposals_received',
      'Configs that were passed to the channel.',
      submitted.configs,
    ),
    counter(
      'consensus_etcdraft_proposal_failures',
      'Transactions and configs that the channel could not take.',
      submitted.failures,
    ),
    gauge(
      'consensus_etcdraft_active_nodes',
      'Consenters that this orderer reaches, itself included.',
      consenters.active.filter(Boolean).length,
    ),
  ];
}
