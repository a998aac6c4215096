/** Four orderers of a Raft channel with the settings and metrics that Fabric's operators use. */
import t from 'tap';
import { submitConfigUpdate } from '../../../fabric/channels/config-update.ts';
import { fabricMetrics } from '../../../fabric/operations/channel-metrics.ts';
import { isReady } from '../../../fabric/operations/health.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { textField } from '../../../ledger/protobuf.ts';
import { channelMetrics } from '../../../orderer/host/operations/host-metrics.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';
import { batchSize } from '../../ledger/fabric/test-channel.ts';
import { until } from '../../support/until.ts';
import { createUpdate } from '../support/config-updates.ts';
import { FabricOrderers } from '../support/registrars.ts';

t.test(
  'channel: honours the batch settings, counts, and refuses without a quorum',
  { timeout: 120_000 },
  async (t) => {
    const metrics = new MetricRegistry();
    const options = { honoursBatchTimeout: true, standstillMs: 3_000 };
    const network = await FabricOrderers.start(t, 'raft', options);
    const joining = network.orderers.map(({ registrar }) => registrar.join(network.configBlock));
    const channels = await Promise.all(joining);
    const channel = channels[0]!;
    metrics.add(() => fabricMetrics([channel]));
    const update = async (path: string, bytes: Uint8Array): Promise<void> => {
      await until(() => channels.every(isReady) && !channel.consenters.active.includes(false));
      const { height } = channel;
      const envelope = createUpdate(channel.config, network.administrator(), path, bytes);
      const filters = {
        crypto: nodeCrypto,
        hasExpirationChecks: true,
        log() {},
        nowMs: Date.now(),
      };
      t.match(await submitConfigUpdate(channel, envelope, network.identity(1), filters), {
        status: 200,
      });
      await until(() => channels.every((each) => each.height > height));
    };
    await update('Orderer/values/BatchTimeout', textField(1, '1h'));
    await update('Orderer/values/BatchSize', batchSize(5));

    for (let number = 0; number < 5; number++) {
      t.equal(channel.height, 3);
      t.equal((await channel.order(network.envelope(`${number}`))).kind, 'accepted');
    }
    await until(() => channel.height > 3);
    const [block] = await channel.blocks(3, 1, 1 << 20);
    t.equal(parseBlock(block!)?.data.length, 5);

    for (const orderer of network.orderers.slice(2)) await network.stop(orderer);
    await until(() => channel.health.standstillMs > 0);
    t.match(
      channel.health.checks.find(({ name }) => name === 'quorum'),
      { pass: false, observed: '2' },
    );
    await until(async () => (await channel.order(network.envelope('late'))).kind === 'unavailable');

    metrics.add(() => channelMetrics([channel]));
    const text = await metrics.text();
    for (const line of [
      /^consensus_etcdraft_leader_changes\{channel="mychannel"\} [1-9]/m,
      /^consensus_etcdraft_normal_proposals_received\{channel="mychannel"\} [1-9]/m,
      /^consensus_etcdraft_config_proposals_received\{channel="mychannel"\} 2$/m,
      /^consensus_etcdraft_proposal_failures\{channel="mychannel"\} 1$/m,
      /^consensus_etcdraft_data_persist_duration_count\{channel="mychannel"\} [1-9]/m,
      /^blockcutter_block_fill_duration_count\{channel="mychannel"\} [1-9]/m,
      /^ledger_blockstorage_commit_time_count\{channel="mychannel"\} [1-9]/m,
      /^verbatim_channel_ready\{channel="mychannel"\} 0$/m,
    ])
      t.match(text, line);
  },
);
