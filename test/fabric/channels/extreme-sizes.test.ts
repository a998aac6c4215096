/** A channel orders, starts again and is changed back at the extremes of Fabric's `BatchSize`. */
import t from 'tap';
import { submitConfigUpdate } from '../../../fabric/channels/config-update.ts';
import { isReady } from '../../../fabric/operations/health.ts';
import { fabricSettings } from '../../../ledger/config/settings.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { batchSize } from '../../ledger/fabric/test-channel.ts';
import { until } from '../../support/until.ts';
import { createUpdate } from '../support/config-updates.ts';
import { FabricOrderers } from '../support/registrars.ts';

const highest = 2 ** 32 - 1;

t.test('BatchSize: a channel runs with all that it accepts', async (t) => {
  const network = await FabricOrderers.start(t);
  await Promise.all(network.orderers.map(({ registrar }) => registrar.join(network.configBlock)));
  const channels = () => network.orderers.map(({ registrar }) => registrar.channels[0]!);
  const reach = (height: number) =>
    until(() => channels().every((channel) => isReady(channel) && channel.height >= height));

  async function update(...sizes: Parameters<typeof batchSize>) {
    await reach(0);
    const channel = channels()[0]!;
    const { config, height } = channel;
    const path = 'Orderer/values/BatchSize';
    const envelope = createUpdate(config, network.administrator(), path, batchSize(...sizes));
    const filters = { crypto: nodeCrypto, hasExpirationChecks: true, log() {}, nowMs: Date.now() };
    const result = await submitConfigUpdate(channel, envelope, network.identity(1), filters);
    if (result.status !== 200) return result.info;
    await reach(height + 1);
    await until(() => channels().every((each) => each.config.sequence > config.sequence));
    return undefined;
  }

  async function orderLargest(): Promise<void> {
    const channel = channels()[1]!;
    const { config, height } = channel;
    const { envelopeBytesMax } = fabricSettings(config.batchSize, empty);
    // A signature and the lengths vary by a few bytes.
    const dataBytes = envelopeBytesMax - network.envelope('').length - 32;
    const envelope = network.envelope('x'.repeat(dataBytes));
    await until(async () => (await channel.order(envelope)).kind === 'accepted');
    await reach(height + 1);
  }

  const [, needed] = /needs up to (\d+)/.exec(String(await update(1, 5_000, 1)))!;
  // The config grows by a few bytes with its versions.
  const lowest = Number(needed) + 16;
  for (const absolute of [lowest, highest])
    for (const count of [1, absolute])
      for (const preferred of [1, absolute]) {
        t.equal(await update(count, absolute, preferred), undefined);
        await orderLargest();
        await network.stop(network.orderers[0]!);
        await network.startOrderer(1);
        await reach(0);
        t.equal(await update(500), undefined, `back from ${count}, ${absolute} and ${preferred}`);
      }
});
