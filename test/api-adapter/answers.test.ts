/** What the API learns from whole orderers in one process, while their ledgers or configs are behind. */
import { randomBytes } from 'node:crypto';
import t, { type Test } from 'tap';
import { confirmNewestBlocks } from '../../api/waits.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { ChannelApi } from '../../orderer/api-adapter/api-adapter.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import {
  FollowerIndex,
  type FollowerIndexDependencies,
} from '../../orderer/reconfiguration/backlog.ts';
import { TestCluster } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;
const envelopeBytesMax = 4096;

async function startCluster(t: Test): Promise<{ cluster: TestCluster; apis: ChannelApi[] }> {
  const cluster = new TestCluster(4, { settings: { envelopeBytesMax } });
  t.teardown(() => cluster.close());
  const apis: ChannelApi[] = [];
  for (const self of [0, 1, 2, 3]) {
    const dependencies = { ...(await cluster.start(self)), crypto: nodeCrypto };
    apis.push(new ChannelApi(dependencies as unknown as ApiDependencies));
  }
  await until(() => cluster.orderers.every((orderer) => !orderer!.epochs.backlog.isStarting));
  return { cluster, apis };
}

/** Its connections stay, and nothing arrives. So it does not begin to follow the public chain. */
function silenceOthersAt(cluster: TestCluster, self: number): void {
  const { deliver } = cluster.network;
  Object.assign(cluster.network, {
    deliver: ((from, to, ...rest) => to === self || deliver(from, to, ...rest)) as typeof deliver,
  });
}

async function changeConfig(cluster: TestCluster, api: ChannelApi, change: ConfigChange) {
  const { epoch } = cluster.orderers[0]!.channel;
  const administrator = { identity: cluster.client.creator, signer: cluster.client.signer };
  const options = { timestampMs: 0, nonce: randomBytes(24) };
  const update = configUpdate(nodeCrypto, epoch.configBlock, change, [administrator], options);
  await api.submit(encodeList([update]), certified);
  await until(() => api.chain().lastConfigBlock > epoch.config.block);
}

t.test('answers: a transaction stays `certified` while the ledger lacks its block', async (t) => {
  const { cluster, apis } = await startCluster(t);
  const api = apis[1]!;
  let isAhead = false;
  // No client waits for the certificate of the first block, so it holds up the second one, unless a tick falls between.
  for (let attempt = 0; !isAhead && attempt < 100; attempt++) {
    await apis[2]!.submit(cluster.list(`first ${attempt}`), { ...certified, wait: 'decided' });
    const item = (await api.submit(cluster.list(`second ${attempt}`), certified))!.item(0);
    isAhead = item.kind === 'admitted' && item.place!.block >= api.height;
    if (!isAhead) continue;
    t.match(item, { status: 'certified' });
    t.match(await api.transaction(item.id!), { status: 'certified' });
  }
  t.ok(isAhead, 'an answer preceded the ledger');
});

t.test('answers: an orderer that has missed a config rejects nothing by the old one', async (t) => {
  const { cluster, apis } = await startCluster(t);
  const large = cluster.list('x'.repeat(envelopeBytesMax));
  t.match((await apis[3]!.submit(large, certified))?.item(0), { code: 'too-large' });
  silenceOthersAt(cluster, 3);
  await changeConfig(cluster, apis[0]!, { settings: { envelopeBytesMax: 2 * envelopeBytesMax } });
  t.match((await apis[0]!.submit(large, certified))?.item(0), { status: 'certified' });
  const [result, isConfirmed] = await Promise.all([
    apis[3]!.submit(large, certified),
    confirmNewestBlocks(apis[3]!),
  ]);
  t.match(result?.item(0), { code: 'catching-up', detail: /too-large/ });
  t.notOk(isConfirmed, 'nor does it deny a block');
  t.ok(await confirmNewestBlocks(apis[0]!), 'the others do, in their new epoch');
});

t.test(
  'answers: a follower denies blocks when it has the heights of b + 1 consenters',
  async (t) => {
    const { cluster } = await startCluster(t);
    // The first consenter hides blocks, the second claims too many, and the last is down.
    const heights = [1, 2 ** 40, 7];
    const store = { height: 1 };
    const open = (address: string) => ({
      confirmedHeight: async () => heights[Number(address)] ?? Promise.reject(new Error('down')),
      close: () => {},
    });
    const remoteChains = { addressesOf: ({ id }: { id: number }) => [`${id - 1}`], open };
    const dependencies = { store, clock: () => 0, isSelf: () => false, remoteChains };
    const { config } = cluster.orderers[0]!.channel;
    const index = new FollowerIndex(config, dependencies as unknown as FollowerIndexDependencies);
    const hasBlocks = index.watch();
    t.notOk(hasBlocks());
    await new Promise(setImmediate);
    t.notOk(hasBlocks());
    store.height = 7;
    t.ok(hasBlocks());
    t.notOk(index.watch()(), 'the next request needs new answers');
  },
);
