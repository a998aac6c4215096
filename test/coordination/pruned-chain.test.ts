/** Gateways on a chain whose orderers delete old blocks. */
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { ChainReader } from '../../coordination/chain/current-chain.ts';
import { Follower } from '../../coordination/chain/follower.ts';
import { installSnapshot } from '../../coordination/chain/install-snapshot.ts';
import type { Log } from '../../coordination/chain/log.ts';
import { OperatorLink } from '../../coordination/chain/operator-link.ts';
import type { OrdererConnection } from '../../coordination/chain/orderer-selector.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';
import { startWriter as startPruning } from './pruning-service.ts';
import { connectClient, keepGateway, startGateway, textOf } from './service.ts';

/** Orderers keep at least 8 blocks, and 16 envelopes before them. */
const settings = {
  pruning: 'allowed',
  window: 4,
  blockEnvelopesMax: 16,
  duplicateWindow: 16,
} as const;

/** `isEarlier`: its gateway writes no snapshots into the chain, like those of version 0.3. */
async function startWriter(t: Test, isEarlier = false) {
  const snapshotFolder = join(await makeTempFolder(t), 'snapshots');
  const started = await startGateway(t, new MemoryChain(settings), { snapshotFolder });
  if (isEarlier) started.gateway.follower.publisher.close();
  const client = await connectClient(t, [started], { sessionTimeoutMs: 60_000 });
  const { snapshots, appliedChain } = started.gateway.follower;
  const write = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) await client.add('/counter');
    await snapshots.check(appliedChain);
  };
  await client.create('/counter');
  return { ...started, snapshotFolder, snapshots, write };
}

t.test('pruning: the newest snapshot stays within the blocks that orderers keep', async (t) => {
  // Blocks that the gateway adds by itself could start a snapshot while this test removes the folder.
  const { chain, snapshots, snapshotFolder, logged, write } = await startWriter(t, true);
  await write(30);
  t.ok(snapshots.newest!.height > chain.blocks.length - 16);
  await rm(snapshotFolder, { recursive: true });
  await write(0);
  t.equal((await readdir(snapshotFolder)).length, 1, 'one that was deleted is written again');

  await rm(snapshotFolder, { recursive: true });
  await writeFile(snapshotFolder, 'no folder');
  await write(20);
  t.ok(snapshots.isOutdated && snapshots.failures > 0);
  t.equal(logged.filter(({ message }) => message === 'no recent snapshot').length, 1);
  await rm(snapshotFolder);
  await mkdir(snapshotFolder);
  await write(0);
  t.notOk(snapshots.isOutdated);
});

t.test('pruning: a gateway without a snapshot names the remedy, which works', async (t) => {
  const { chain, snapshots, write } = await startWriter(t, true);
  await write(10);
  const old = join(await makeTempFolder(t), 'old');
  await writeFile(old, await readFile(snapshots.newest!.file));
  await write(30);
  chain.oldest = chain.blocks.length - 24;
  const logged: Parameters<Log>[0][] = [];
  const options = {
    credentials: chain.credentials,
    orderers: [1, 2, 3, 4].map(() => chain.connect()),
    snapshotFolder: await makeTempFolder(t),
    log: (entry: Parameters<Log>[0]) => logged.push(entry),
  };
  const remedy = /pruned block 1,.*no snapshot.*verbatim coordination snapshot/;
  await t.rejects(
    OperatorLink.use(options, async () => {}),
    remedy,
  );
  t.match(
    logged.filter(({ level }) => level === 'error'),
    [{ why: remedy }],
  );

  const { file, digest } = snapshots.newest!;
  await t.rejects(installSnapshot(old, options), /too old/);
  await t.rejects(installSnapshot(file, options, { digest: '0'.repeat(64) }), /has the digest/);
  const otherChain = { ...options, orderers: [(await startWriter(t)).chain.connect()] };
  await t.rejects(installSnapshot(file, otherChain), /orderers do not confirm/);
  t.strictSame(await readdir(options.snapshotFolder), []);
  t.match(await installSnapshot(file, options, { digest }), { digest });
  const client = await connectClient(t, [await startGateway(t, chain, options)]);
  t.equal(textOf(await client.get('/counter')), '40');
});

t.test('pruning: the word of one orderer does not keep a gateway from serving', async (t) => {
  const chain = new MemoryChain();
  chain.extend(8);
  let attempts = 0;
  const failing = (code: string): OrdererConnection => ({
    ...chain.connect(undefined, () => true),
    state: async () => ({ isReady: true, height: 9, oldest: code === 'pruned' ? 8 : 0 }),
    follow(_, { onEnd }) {
      attempts++;
      setImmediate(onEnd, Object.assign(new Error(code), { code }));
      return () => {};
    },
  });
  const orderers = ['pruned', 'ECONNREFUSED', 'ECONNREFUSED', 'ECONNREFUSED'].map(failing);
  const follower = await Follower.open({ credentials: chain.credentials, orderers, log() {} });
  t.teardown(() => follower.close());
  follower.start({ onEvent() {}, onConfirmed() {}, onBlockEnd() {} });
  await until(() => attempts > orderers.length);
  t.equal(follower.obstacle, undefined);
});

t.test('pruning: a block counts as pruned when more orderers say so than may lie', async (t) => {
  const chain = new MemoryChain();
  chain.extend(8);
  const orderers = [2, 8, 0, 5].map((oldest) => ({
    ...chain.connect(),
    state: async () => ({ isReady: true, height: 9, oldest }),
  }));
  t.equal((await new ChainReader({ credentials: chain.credentials, orderers }).open()).oldest, 5);
});

t.test('pruning: an orderer that drips pruned blocks does not hold a gateway back', async (t) => {
  const { chain, write, stop } = await startPruning(t);
  await write(150);
  await stop();
  const archive = chain.connectAbandoned();
  let prunedReads = 0;
  const liar: OrdererConnection = {
    ...archive,
    follow(from, { onBlock }) {
      let next = from;
      const timer = setInterval(() => next < 30 && onBlock(chain.blocks[next++]!), 1);
      return () => clearInterval(timer);
    },
    blocks(from, _, signal) {
      if (from > 1 && from < chain.oldest) prunedReads++;
      return archive.blocks(from, 1, signal);
    },
  };
  const orderers = [chain.connect(), liar, chain.connect(), chain.connect()];
  const added = keepGateway(t, chain, { orderers, snapshotFolder: await makeTempFolder(t) });
  await added.whenServing();
  t.equal(added.logged.filter(({ message }) => message === 'fetching a snapshot').length, 1);
  t.equal(prunedReads, 0);
});

t.test('pruning: one orderer with all blocks is enough, also across a restart', async (t) => {
  const { chain, write, snapshots } = await startWriter(t, true);
  await write(10);
  const old = join(await makeTempFolder(t), 'old');
  await writeFile(old, await readFile(snapshots.newest!.file));
  await write(30);
  chain.restore(chain.blocks.length);
  await write(30);
  const orderers = [chain.connect(), chain.connect(), chain.connect(), chain.connectAbandoned()];
  chain.oldest = chain.blocks.length - 24;
  const added = keepGateway(t, chain, { orderers, snapshotFolder: await makeTempFolder(t) });
  const client = await connectClient(t, [await added.whenServing()]);
  t.equal(textOf(await client.get('/counter')), '70');
  const options = {
    credentials: chain.credentials,
    orderers,
    snapshotFolder: await makeTempFolder(t),
  };
  t.equal((await installSnapshot(old, options, { acceptLoss: true })).skippedFrom, undefined);
});
