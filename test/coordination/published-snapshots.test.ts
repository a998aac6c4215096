/** Snapshots in the chain: gateways write them, and new gateways and backups rely on them. */
import { randomBytes } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import t from 'tap';
import { changeLimits } from '../../coordination/chain/change-limits.ts';
import type { OrdererConnection } from '../../coordination/chain/orderer-selector.ts';
import { computeDigest, encodeSnapshot } from '../../coordination/chain/snapshot-file.ts';
import { defaultLimits } from '../../coordination/state/limits.ts';
import { encodeBlock, hashData, parseBlock } from '../../ledger/block.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';
import { checkBackup, fetchTree, pruneHardened, startWriter } from './pruning-service.ts';
import { connectClient, keepGateway, startGateway, type TestGateway, textOf } from './service.ts';

const published = ({ logged }: Pick<TestGateway, 'logged'>) =>
  logged.filter(({ message }) => message === 'snapshot published');
const errors = ({ logged }: Pick<TestGateway, 'logged'>) =>
  logged.filter(({ level }) => level === 'error');

t.test('published snapshots: a new gateway and a command start after pruning', async (t) => {
  // The snapshot takes several envelopes, which it shares with the writes.
  const { chain, client, write, gateway } = await startWriter(t, { envelopeBytesMax: 4_000 });
  const data = randomBytes(10_000).toString('hex');
  await client.create('/large', data);
  await write(150);
  await client.close();
  await gateway.close();
  t.equal(checkBackup(chain), undefined);
  const snapshotFolder = await makeTempFolder(t);
  const added = keepGateway(t, chain, { snapshotFolder });
  const reader = await connectClient(t, [await added.whenServing()]);
  t.equal(textOf(await reader.get('/counter')), '150');
  t.equal(textOf(await reader.get('/large')), data);
  t.strictSame(errors(added), []);
  t.strictSame(
    (await readdir(snapshotFolder)).filter((name) => name.startsWith('fetched')),
    [],
  );
  const options = { credentials: chain.credentials, orderers: [chain.connect()], log() {} };
  t.strictSame(
    await changeLimits({ ...options, snapshotFolder: await makeTempFolder(t) }, {}),
    defaultLimits,
  );
});

t.test('published snapshots: a large tree fits into few kept blocks', async (t) => {
  const { chain, client, write } = await startWriter(t, { duplicateWindow: 32 });
  for (let left = 6; left > 0; left--) await client.create(`/${left}`, 'x'.repeat(900_000));
  for (let round = 0; round < 6; round++) {
    await write(7);
    chain.oldest = Math.max(0, chain.blocks.length - 32);
    t.equal(checkBackup(chain), undefined);
  }
});

const hardened = { strictBlocks: true, hardened: true };

t.test(
  'published snapshots: with hardened, the interval follows the size of the tree',
  async (t) => {
    const writer = await startWriter(t, { ...hardened, duplicateWindow: 32 });
    const { chain, client, gateway } = writer;
    const prune = pruneHardened(chain, gateway.follower.appliedChain.head.config.settings);
    await client.create('/large', 'x'.repeat(600_000));
    const before = published(writer).length;
    for (let count = 1; count <= 300; count++) {
      await client.add('/counter');
      await prune();
      if (count % 60 === 0) t.ok((await fetchTree(t, chain))?.state.tree.get('/large'), `${count}`);
    }
    const count = published(writer).length - before;
    t.ok(count >= 2 && count <= 4, `${count} snapshots`);
    t.ok(chain.oldest > 100 && !gateway.follower.publisher.isOutdated);
  },
);

t.test('published snapshots: with hardened, large writes keep no duplicate window', async (t) => {
  const sizes = { duplicateWindow: 100_000, blockBytesPreferred: 100_000 };
  const { chain, client, gateway } = await startWriter(t, { ...hardened, ...sizes });
  const prune = pruneHardened(chain, gateway.follower.appliedChain.head.config.settings);
  for (let count = 0; count < 80; count++) {
    await client.set('/counter', 'x'.repeat(20_000));
    await prune();
  }
  t.ok(chain.blocks.length - chain.oldest < 40);
  t.equal(checkBackup(chain), undefined);
  await client.close();
  await gateway.close();
  chain.extend(600);
  await prune();
  t.ok(await fetchTree(t, chain), 'the last snapshot stays within the duplicate window');
});

t.test(
  'published snapshots: the tree outlasts a limit of the disk that is far too small',
  async (t) => {
    const sizes = { duplicateWindow: 100_000, blockBytesPreferred: 10_000 };
    const { chain, client, gateway } = await startWriter(t, { ...hardened, ...sizes });
    const prune = pruneHardened(chain, gateway.follower.appliedChain.head.config.settings);
    await client.create('/large', 'x'.repeat(300_000));
    for (let count = 1; count <= 120; count++) {
      await client.set('/counter', 'x'.repeat(count % 3 === 0 ? 100_000 : 10));
      await prune();
      if (count % 20 === 0) t.ok((await fetchTree(t, chain))?.state.tree.get('/large'), `${count}`);
    }
    t.ok(chain.oldest > 0);
  },
);

t.test('published snapshots: no orderer can forge or hide one', async (t) => {
  const { chain, client, write } = await startWriter(t);
  await client.create('/balance', 'genuine');
  await write(100);
  const { crypto } = chain.credentials;
  const correct = chain.connect();
  const forge = (bytes: Uint8Array): Uint8Array => {
    const { header, data, metadata } = parseBlock(bytes)!;
    const forged = data.map((envelope) =>
      Buffer.from(Buffer.from(envelope).toString('latin1').replace('genuine', 'forgery'), 'latin1'),
    );
    const dataHash = hashData(crypto.sha256, forged);
    return encodeBlock({ header: { ...header, dataHash }, data: forged, metadata });
  };
  const height = chain.blocks.length;
  const liars: Partial<OrdererConnection>[] = [
    { blocks: async (...range) => (await correct.blocks(...range)).map(forge) },
    { state: async () => ({ isReady: true, height, oldest: height - 1 }) },
    { state: async () => ({ isReady: true, height: 1e9, oldest: 0 }) },
  ];
  for (const lies of liars) {
    const orderers = [{ ...correct, ...lies }, ...[2, 3, 4].map(() => chain.connect())];
    const added = keepGateway(t, chain, { orderers, snapshotFolder: await makeTempFolder(t) });
    const reader = await connectClient(t, [await added.whenServing()]);
    t.equal(textOf(await reader.get('/balance')), 'genuine');
    await reader.close();
    await added.stop();
  }
});

t.test('published snapshots: gateways take turns, and correct one with another tree', async (t) => {
  const faulty = await startWriter(t);
  const { chain, client, write } = faulty;
  await client.create('/balance', 'genuine');
  const other = await startGateway(t, chain);
  await write(64);
  const heights = [faulty, other].flatMap(published).map(({ height }) => height);
  t.ok(heights.length >= 3 && heights.length <= 6, `${heights}`);
  t.strictSame([faulty, other].flatMap(errors), []);

  const { tree } = faulty.gateway.follower.appliedChain.state;
  const node = tree.get('/balance')!;
  tree.replace(node, { ...node, data: 'forgery' });
  while (errors(other).length === 0) await write(1);
  t.match(errors(other), [{ message: 'a snapshot in the chain differs from the own tree' }]);
  await client.close();
  await faulty.gateway.close();
  const wrong = Number(errors(other)[0]!['height']);
  await until(() => published(other).some(({ height }) => Number(height) > wrong));
});

t.test(
  'published snapshots: a gateway waits for one, and a backup says that it lacks one',
  async (t) => {
    const { chain, gateway, write } = await startWriter(t);
    const { publisher } = gateway.follower;
    publisher.close();
    await write(100);
    t.ok(publisher.isOutdated);
    t.match(checkBackup(chain), { isCertain: true, text: /lacks the coordination tree/ });
    const added = keepGateway(t, chain, { snapshotFolder: await makeTempFolder(t) });
    await until(() => errors(added).length > 0);
    t.match(added.gateways[0]!.view.readiness.whyNotServing, /have no snapshot/);
    publisher.start();
    const reader = await connectClient(t, [await added.whenServing()]);
    t.equal(textOf(await reader.get('/counter')), '100');
    t.notOk(publisher.isOutdated);
  },
);

t.test('published snapshots: a replayed bundle does not take the turn to write one', async (t) => {
  const writer = await startWriter(t);
  while (published(writer).length === 0) await writer.write(1);
  const { chain } = writer;
  const start = chain.blocks[Number(published(writer)[0]!['height']) - 1]!;
  chain.append(...parseBlock(start)!.data);
  const replayHeight = chain.blocks.length;
  while (published(writer).length === 1) await writer.write(1);
  t.ok(Number(published(writer)[1]!['height']) > replayHeight);
});

t.test('published snapshots: that in the chain of format 16 is found', async (t) => {
  const vector = await readFile(join(root, 'test/vectors/released/coordination-16.json.br'));
  const { blocks, publishedDigest } = JSON.parse(brotliDecompressSync(vector).toString());
  const chain = new MemoryChain();
  chain.blocks.splice(0, 1, ...blocks.map((block: string) => Buffer.from(block, 'base64')));
  chain.oldest = 10;
  const credentials = { ...chain.credentials, genesis: chain.blocks[0]! };
  const fetched = await fetchTree(t, chain, [chain.connect()], credentials);
  t.equal(await computeDigest(encodeSnapshot(fetched!, credentials)), publishedDigest);
});

t.test('published snapshots: a channel that forbids pruning gets none', async (t) => {
  const writer = await startWriter(t, { pruning: 'forbidden' });
  for (let left = 40; left > 0; left--) await writer.client.add('/counter');
  t.strictSame(published(writer), []);
});
