/** A pruned orderer with several damaged files at once. `every-file.test.ts` damages them one by one. */
import { strict as assert } from 'node:assert';
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { filesIn, uncheckedFilesIn } from '../recovery/file-damage.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { createClusters, type DiskCluster, liar, victim, waitUntil } from './disk-cluster.ts';

const parent = await makeTempFolder(t);
const { pruned } = await createClusters(parent, 'main');
let copyCount = 0;

function copyCluster(t: Test): DiskCluster {
  const cluster = pruned.copyTo(join(parent, `copy-${copyCount++}`));
  t.teardown(() => cluster.stop());
  return cluster;
}

const remove = (path: string): void => rmSync(path);
const edit = (change: (bytes: Buffer) => Uint8Array) => (path: string) =>
  writeFileSync(path, change(readFileSync(path)));
const halve = edit((bytes) => bytes.subarray(0, bytes.length >> 1));
const flipAt = (at: number) =>
  edit((bytes) => (bytes.length > at ? bytes.with(at, bytes[at]! ^ 1) : bytes));

function damage(cluster: DiskCluster, files: RegExp, how: (path: string) => void): void {
  const names = filesIn(cluster.homeOf()).filter((name) => files.test(name));
  assert(names.length > 0, `no file matches ${files}`);
  for (const name of names) how(join(cluster.homeOf(), name));
}

t.test('scrub: every file has a check, and intact ones raise no alarm', async (t) => {
  const cluster = copyCluster(t);
  t.strictSame(uncheckedFilesIn(cluster.homeOf()), []);
  const stopped = await cluster.scrub();
  await cluster.start();
  const { height, oldest, kept } = cluster.damaged.store;
  const intact = { blocks: kept.size + height - oldest, damaged: 0, messages: [] };
  t.strictSame([stopped, await cluster.scrub(), kept.size], [intact, intact, 3]);
});

t.test(
  'start: kept blocks are repaired unasked, also without their marks and records',
  async (t) => {
    const cluster = copyCluster(t);
    damage(cluster, /copies-/, halve);
    damage(cluster, /database\/|kept-[1-9]|oldest-/, remove);
    await cluster.start();
    const { store, epochs } = cluster.damaged;
    await waitUntil('the config is known', () => epochs.configs.unreadableBlocks.length === 0);
    await waitUntil('the blocks are repaired', () => store.damagedBlocks.size === 0);
    t.strictSame(store.kept, cluster.orderers.get(1)!.store.kept);
    await t.resolves(cluster.useDamagedOrderer());
  },
);

t.test(
  'start: copies without records, as a kill during pruning leaves them, are no damage',
  async (t) => {
    const cluster = copyCluster(t);
    damage(
      cluster,
      /copies-/,
      edit((bytes) => Buffer.concat([bytes, bytes])),
    );
    t.strictSame((await cluster.scrub()).messages, []);
  },
);

t.test('start: the next block names one that is lost with its record', async (t) => {
  const cluster = copyCluster(t);
  damage(cluster, /blocks\/segment-/, flipAt(900));
  damage(cluster, /database\//, remove);
  await cluster.start([victim]);
  const { store } = cluster.damaged;
  t.strictSame(await store.records(store.oldest, 1), []);
  t.ok(store.conflictsWith({ number: store.oldest, headerHash: new Uint8Array(32) }));
});

/** The files, their damage, and the beginning of its report. */
const damages = [
  [/^genesis/, halve, 'genesis.block'],
  [/^evidence/, flipAt(90), 'evidence'],
  [/^boot/, flipAt(20), 'boot'],
  [/^tip/, flipAt(20), 'tip'],
  [/FORMAT-9/, halve, 'FORMAT-9'],
  [/kept-0|oldest-/, remove, 'oldest-'],
  [/copies-/, halve, 'block 3'],
  [/blocks\/segment-/, flipAt(900), 'block 6'],
  [/\.ldb$/, flipAt(50), 'database'],
  [/index\/run-/, flipAt(50), 'index/run-'],
  [/summary/, halve, 'summary'],
  [/tiles-0/, flipAt(50), 'merkle'],
] as const;

t.test('scrub: reports each damaged file of a stopped orderer', async (t) => {
  const cluster = copyCluster(t);
  // With its copy, the database would lose the config block, and the tree could not be checked.
  const all = [
    ...damages.filter(([, , name]) => name !== 'database'),
    [/^journal/, flipAt(50), 'journal'],
  ] as const;
  for (const [files, how] of all) damage(cluster, files, how);
  const { damaged, messages } = await cluster.scrub();
  for (const [, , name] of all) t.match(messages.join('\n'), name);
  t.ok(damaged >= 4, 'journal, boot, tree and blocks need a running orderer');
});

t.test('scrub: a running orderer repairs each file', async (t) => {
  const cluster = copyCluster(t);
  await cluster.start();
  await cluster.order(1);
  const onlyWhileRunning = [
    [/^format/, remove, 'format'],
    [/^mark\/\d/, remove, 'mark'],
    [/merkle\/head/, halve, 'merkle'],
    [/MANIFEST/, remove, 'database'],
    [/blocks\/segment-/, remove, `block ${cluster.damaged.store.height - 1}`],
  ] as const;
  for (const [files, how, name] of [
    ...onlyWhileRunning,
    ...damages.filter(([, , name]) => name !== 'block 6'),
  ]) {
    damage(cluster, files, how);
    const { damaged, messages } = await cluster.scrub();
    const report = new RegExp(`${name === 'block 3' ? 'block ' : name}\\S* was repaired`);
    t.match([damaged, messages.join('\n')], [0, report], String(files));
    if (name.startsWith('block')) await cluster.order(1);
  }
  t.equal(cluster.damaged.evidence.list.length, 1);
  await cluster.stop();
  t.strictSame((await cluster.scrub()).messages, []);
});

t.test('scrub: a damaged journal is replaced only while the others are a quorum', async (t) => {
  const cluster = copyCluster(t);
  await cluster.start([1, 2, victim]);
  await cluster.order(1);
  damage(cluster, /^journal/, flipAt(50));
  t.match(await cluster.scrub(0), { damaged: 1, messages: [/which the quorum needs/] });
  await t.resolves(cluster.order(1), 'it goes on voting');
  await cluster.start([liar]);
  damage(cluster, /^journal/, flipAt(60));
  t.match(await cluster.scrub(), { damaged: 0, messages: [/journal/, /journal was repaired/] });
  t.equal(cluster.damaged.epochs.channel.consensus.recovering, false);
});

t.test(
  'scrub: an older journal is noticed although a running orderer has lost its marks with it',
  async (t) => {
    const cluster = copyCluster(t);
    const [journal, copy] = [join(cluster.homeOf(), 'journal'), join(cluster.folder, 'journal')];
    await cluster.start();
    await cluster.order(1);
    cpSync(journal, copy, { recursive: true });
    await cluster.order(1);
    await cluster.stop([1, 2, liar]);
    await cluster.scrub();
    rmSync(journal, { recursive: true });
    renameSync(copy, journal);
    damage(cluster, /^mark\//, remove);
    await cluster.stop();
    t.match((await cluster.scrub()).messages.join('\n'), /written up to/);
  },
);
