/** Reads a snapshot and a transaction log of ZooKeeper 3.8.0, intact and damaged. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { readZooKeeper } from '../../coordination/import/read-folder.ts';
import { lastWriteIn, parseSnapshot } from '../../coordination/import/zookeeper-files.ts';
import { decodeAcl } from '../../coordination/state/acl.ts';
import { containerTtl } from '../../coordination/state/tree.ts';
import { SeededRandom } from '../simulation/seeded-random.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { sampleTtlMs } from './sample-tree.ts';

const vectors = join(import.meta.dirname, '../../../test/vectors/zookeeper');
const lastZxid = 0x15;
const snapshot = readFileSync(join(vectors, 'snapshot.15'));
const log = readFileSync(join(vectors, 'log.1'));

async function folderWith(t: Test, files: Readonly<Record<string, Uint8Array>>): Promise<string> {
  const folder = await makeTempFolder(t);
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(folder, name), bytes);
  return folder;
}

/** A copy with one flipped bit, or with up to 8 random bytes, below `end`. */
function damage(random: SeededRandom, bytes: Buffer, end = bytes.length): Buffer {
  const [copy, at] = [Buffer.from(bytes), random.below(end)];
  if (random.chance(0.5)) copy[at]! ^= 1 << random.below(8);
  else copy.set(random.bytes(Math.min(1 + random.below(8), end - at)), at);
  return copy;
}

t.test('import: reads each kind of node from a snapshot', async (t) => {
  const source = await readZooKeeper(vectors);
  t.match(source, { zxid: lastZxid, ephemeralCount: 1, hasLogs: true });
  const nodes = Object.fromEntries(source.nodes.map((node) => [node.path, node]));
  t.equal(source.nodes.length, 19);
  t.hasStrict(nodes, {
    '/app': { data: 'two', version: 1, czxid: 2, mzxid: 3, pzxid: 6, ttlMs: 0 },
    '/app/null': { data: null },
    '/app/empty': { data: '' },
    '/app/größe €': { data: '\xc3\xbc\0' },
    '/queue': { creates: 3 },
    '/container': { ttlMs: containerTtl, owner: 0 },
    '/ttl': { ttlMs: sampleTtlMs, owner: 0 },
    '/secret': { aversion: 1 },
  });
  t.match(decodeAcl(nodes['/secret']!.acl), [{ scheme: 'digest' }, { id: '10.0.0.0/8' }]);
});

t.test('import: reads the newest snapshot, also with gzip, and says why it cannot', async (t) => {
  const read = async (files: Record<string, Uint8Array>) =>
    readZooKeeper(await folderWith(t, files));
  const zipped = gzipSync(snapshot);
  const source = await read({ 'snapshot.9': Buffer.alloc(0), 'snapshot.15.gz': zipped });
  t.strictSame(source.nodes, (await readZooKeeper(vectors)).nodes);
  t.equal(source.hasLogs, false);
  await t.rejects(read({ 'snapshot.15.gz': zipped.subarray(0, -9) }), /incomplete or damaged/);
  await t.rejects(read({ 'snapshot.15.snappy': snapshot }), /Snappy is not supported/);
  await t.rejects(read({ 'snapshot.15': log }), /not a snapshot of ZooKeeper/);
  await t.rejects(read({ 'log.1': log }), /has no snapshot/);
  await t.rejects(read({ 'snapshot.14': snapshot, 'log.1': log }), /writes after the snapshot/);
  const older = await folderWith(t, { 'snapshot.14': snapshot });
  await t.rejects(readZooKeeper(older, vectors), /writes after the snapshot/);
});

t.test(
  'import: a damaged snapshot is refused, unless only bytes after its tree differ',
  async (t) => {
    const random = new SeededRandom(1n, 'snapshots');
    const intact = parseSnapshot(snapshot);
    const inputs = [
      ...Array.from(snapshot.keys(), (length) => snapshot.subarray(0, length)),
      ...Array.from({ length: 10_000 }, () => damage(random, snapshot)),
      ...Array.from({ length: 1_000 }, () =>
        Buffer.concat([snapshot.subarray(0, random.below(200)), random.bytes(random.below(300))]),
      ),
    ];
    const isMisread = (input: Buffer): boolean => {
      const tree = parseSnapshot(input);
      return typeof tree !== 'string' && !isDeepStrictEqual(tree, intact);
    };
    t.equal(inputs.findIndex(isMisread), -1);
  },
);

t.test('import: damage in a log does not hide the writes after it', async (t) => {
  const random = new SeededRandom(1n, 'logs');
  const lengths = Array.from(log.subarray(0, log.findLastIndex(Boolean) + 2).keys());
  const zxids = lengths.map((length) => lastWriteIn(log.subarray(0, length)));
  t.strictSame(
    zxids,
    zxids.toSorted((a, b) => a - b),
    'a log that is cut off has fewer writes',
  );
  t.equal(zxids.at(-1), lastZxid);
  const lastRecordAt = zxids.indexOf(lastZxid - 1);
  const found = Array.from({ length: 1_000 }, () => lastWriteIn(damage(random, log, lastRecordAt)));
  t.strictSame(new Set(found), new Set([lastZxid]));
  t.equal(lastWriteIn(random.bytes(10_000)), 0);
});
