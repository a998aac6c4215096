/** Gateways that are ahead of a chain whose orderers were all restored from a backup. */
import { readdir } from 'node:fs/promises';
import t, { type Test } from 'tap';
import { installSnapshot } from '../../coordination/chain/install-snapshot.ts';
import type { OrdererConnection } from '../../coordination/chain/orderer-selector.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { anchorOf } from '../support/anchors.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';
import { connectClient, keepGateway, textOf } from './service.ts';

/** A gateway that has counted to 40 when the backup is made, and then to 140. */
async function startAhead(t: Test, settings: Partial<ChannelSettings> = {}) {
  const chain = new MemoryChain(settings);
  const options = { snapshotFolder: await makeTempFolder(t), snapshotBytes: 60_000 };
  const kept = keepGateway(t, chain, options);
  const client = await connectClient(t, [await kept.whenServing()], { sessionTimeoutMs: 60_000 });
  const write = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) await client.add('/counter');
  };
  await client.create('/counter');
  await client.create('/lock', '', { ephemeral: true });
  await write(40);
  const backupHeight = chain.blocks.length;
  await client.delete('/lock');
  await write(100);
  return { chain, options, kept, client, backupHeight };
}

async function checkRestored(t: Test, kept: ReturnType<typeof keepGateway>, block: number) {
  const reader = await connectClient(t, [await kept.whenServing(1)]);
  t.equal(textOf(await reader.get('/counter')), '40');
  t.match(
    kept.logged.filter(({ level }) => level === 'error'),
    { length: 1, 0: { message: 'chain was restored', block, why: /restored from a backup/ } },
  );
  t.strictSame(
    kept.gateways.flatMap(({ follower }) => follower.selector.invalidBlocks || []),
    [],
    'no correct orderer is blamed',
  );
  t.ok(
    kept.logged.some(({ why }) => `${why}`.includes(`block ${block}, signed by the administrator`)),
  );
  return reader;
}

for (const [length, laterBlocks] of [
  ['shorter', 0],
  ['longer', 150],
] as const)
  t.test(`restored chain: a running gateway goes back to a ${length} one`, async (t) => {
    const { chain, options, kept, client, backupHeight } = await startAhead(t);
    chain.restore(backupHeight);
    chain.extend(laterBlocks);
    const reader = await checkRestored(t, kept, backupHeight);
    await t.rejects(reader.get('/lock'), { code: 'no-node' }, 'a released lock does not come back');
    await t.rejects(client.get('/counter'), { code: 'session-expired' });
    const names = await readdir(options.snapshotFolder);
    t.ok(
      names.some((name) => name.endsWith('.abandoned')),
      'the later writes are not deleted',
    );
  });

t.test('restored chain: a gateway that starts later gets the tree of a pruned one', async (t) => {
  const settings = { window: 4, blockEnvelopesMax: 16, duplicateWindow: 32 };
  const ahead = await startAhead(t, { pruning: 'allowed', ...settings });
  const { chain, options, backupHeight } = ahead;
  await ahead.client.close();
  await ahead.kept.stop();
  chain.restore(backupHeight);
  chain.oldest = backupHeight - settings.duplicateWindow;
  await checkRestored(t, keepGateway(t, chain, options), backupHeight);
});

t.test('restored chain: one orderer with an abandoned one makes no gateway go back', async (t) => {
  const { chain, options, kept, client, backupHeight } = await startAhead(t);
  await client.close();
  await kept.stop();
  const abandoned = [...chain.blocks];
  chain.restore(backupHeight);
  chain.extend(5);
  const rebuilt = keepGateway(t, chain, { ...options, snapshotBytes: 1 });
  await rebuilt.whenServing(1);
  const { snapshots } = rebuilt.gateways.at(-1)!.follower;
  await until(() => {
    if (chain.blocks.length < abandoned.length - 10) chain.extend(1);
    return (snapshots.newest?.height ?? 0) > backupHeight;
  });
  await rebuilt.stop();
  let asked = 0;
  const liar: OrdererConnection = {
    ...chain.connect('liar'),
    follow(from, { onBlock }) {
      const timer = setImmediate(() => onBlock(abandoned[from]!));
      return () => clearImmediate(timer);
    },
    blocks: async (from, countMax) => abandoned.slice(from, from + countMax),
    state: async () => ({ isReady: ++asked > 0, height: abandoned.length, oldest: 0 }),
  };
  // Three of the four orderers: the liar may be among them.
  const orderers = [liar, ...[2, 3].map(() => chain.connect())];
  const { gateways, whenServing } = keepGateway(t, chain, { ...options, orderers });
  await until(() => asked > 0);
  const reader = await connectClient(t, [await whenServing()]);
  t.equal(textOf(await reader.get('/counter')), '40');
  t.equal(gateways.length, 1);
  t.equal(gateways[0]!.follower.selector.invalidBlocks, 1);
});

t.test(
  'restored chain: the first orderer cannot keep a gateway on the abandoned one',
  async (t) => {
    const { chain, kept, client, backupHeight } = await startAhead(t);
    await client.close();
    await kept.stop();
    const orderers = [chain.connectAbandoned(), ...[2, 3, 4].map(() => chain.connect())];
    chain.restore(backupHeight);
    const added = keepGateway(t, chain, { orderers });
    const reader = await connectClient(t, [await added.whenServing(1)]);
    t.equal(textOf(await reader.get('/counter')), '40');
    t.equal(added.gateways.length, 2);
  },
);

t.test('restored chain: it may part from the abandoned one before its restart', async (t) => {
  const { chain, options, kept, client, backupHeight } = await startAhead(t);
  await client.close();
  await kept.stop();
  const { file } = kept.gateways[0]!.follower.snapshots.newest!;
  const orderers = [chain.connectAbandoned(), ...[2, 3, 4].map(() => chain.connect())];
  chain.restore(backupHeight, {}, 110);
  const installing = installSnapshot(file, {
    ...options,
    credentials: chain.credentials,
    orderers,
  });
  await t.rejects(installing, /chain is another/);
  const added = keepGateway(t, chain, { ...options, orderers });
  const { gateways } = added;
  await until(
    () =>
      gateways.length > 3 || gateways.some(({ follower }) => follower.sequencer.confirmedAtMs > 0),
  );
  t.ok(gateways.length <= 3, 'the liar leads it astray only once more');
  const reader = await connectClient(t, [await added.whenServing(1)]);
  t.equal(textOf(await reader.get('/counter')), '40');
  await t.rejects(reader.get('/lock'), { code: 'no-node' });
});

t.test('restored chain: a restart block that only one orderer has is not applied', async (t) => {
  const chain = new MemoryChain();
  chain.restore(1, { writers: [chain.otherCredentials.creator] });
  const orderers = [chain.connectAbandoned(), ...[2, 3, 4].map(() => chain.connect())];
  chain.restore(1);
  const { gateways, whenServing } = keepGateway(t, chain, { orderers });
  await whenServing();
  t.equal(gateways.length, 1);
  t.equal(gateways[0]!.follower.appliedChain.head.config.writers.length, 3);
});

t.test('restored chain: a watch from the past gets no abandoned change', async (t) => {
  const { chain, kept, client, backupHeight } = await startAhead(t);
  await client.close();
  await kept.stop();
  const abandoned = chain.connectAbandoned();
  chain.restore(backupHeight, {}, 40);
  const correct = chain.connect();
  const liar: OrdererConnection = {
    ...correct,
    blocks: (from, count, signal) => (count > 1 ? abandoned : correct).blocks(from, count, signal),
  };
  const orderers = [liar, ...[2, 3, 4].map(() => chain.connect())];
  const added = keepGateway(t, chain, { orderers, recentBytes: 1 });
  const reader = await connectClient(t, [await added.whenServing()]);
  added.gateways[0]!.follower.reader.light.scheduler.charge(liar, -1e6);
  await reader.set('/counter', 'restored');
  let count = 0;
  for await (const { data } of reader.watch('/counter', { from: 0 }))
    if (++count > 41) return void t.equal(textOf({ data: data! }), 'restored');
});

t.test('gateway: applies no block that the once only orderer has forged', async (t) => {
  const chain = new MemoryChain({}, 1);
  chain.extend(2);
  const forger = chain.connectAbandoned();
  chain.blocks.length = 1;
  chain.extend(5);
  chain.reconfigure({ consenters: chain.members });
  const orderers = [forger, ...[2, 3, 4].map(() => chain.connect())];
  const { gateways, whenServing } = keepGateway(t, chain, { orderers });
  await until(() => gateways.some(({ follower }) => follower.appliedChain.head.height > 1));
  const { appliedChain } = gateways[0]!.follower;
  if (t.ok(appliedChain.head.height > 3)) await whenServing();
});

t.test('gateway: with an anchor, it applies no abandoned block', async (t) => {
  const chain = new MemoryChain();
  chain.extend(5);
  const orderers = [chain.connectAbandoned(), ...[2, 3, 4].map(() => chain.connect())];
  chain.restore(1, {}, 2);
  const credentials = { ...chain.credentials, genesis: anchorOf(chain.blocks) };
  const { gateways, whenServing } = keepGateway(t, chain, { orderers, credentials });
  await whenServing();
  t.equal(gateways.length, 1);
});

t.test('gateway: sets the snapshots aside that a new anchor has abandoned', async (t) => {
  const { chain, options, kept, client, backupHeight } = await startAhead(t);
  await client.close();
  await kept.stop();
  chain.restore(backupHeight);
  const credentials = { ...chain.credentials, genesis: anchorOf(chain.blocks) };
  const added = keepGateway(t, chain, { ...options, credentials });
  const reader = await connectClient(t, [await added.whenServing(1)]);
  t.equal(textOf(await reader.get('/counter')), '40');
});
