/** Reads the snapshots and transaction logs of a ZooKeeper, intact and damaged. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { readZooKeeper, type ZooKeeperState } from '../../coordination/import/read-folder.ts';
import { Replay } from '../../coordination/import/replay.ts';
import { SourceTree } from '../../coordination/import/source-tree.ts';
import { readLog } from '../../coordination/import/zookeeper-log.ts';
import { parseSnapshot } from '../../coordination/import/zookeeper-snapshot.ts';
import { decodeAcl } from '../../coordination/state/acl.ts';
import { containerTtl } from '../../coordination/state/tree.ts';
import { opcodes, openAcl } from '../../coordination/wire/protocol.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { request } from './comparison/request.ts';
import { sampleTtlMs } from './sample-tree.ts';
import {
  lastZxid,
  log,
  logFileOf,
  logOf,
  recordOf,
  snappySnapshot,
  snapshot,
  vectors,
} from './zookeeper-files.ts';

type Files = Readonly<Record<string, Uint8Array>>;

async function folderWith(t: Test, files: Files): Promise<string> {
  const folder = await makeTempFolder(t);
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(folder, name), bytes);
  return folder;
}

const read = async (t: Test, files: Files) => readZooKeeper(await folderWith(t, files));

/** By path. The service computes the statistics of quotas itself. */
const nodesOf = ({ nodes }: ZooKeeperState) =>
  Object.fromEntries(
    nodes.filter(({ path }) => !path.endsWith('_stats')).map((node) => [node.path, node]),
  );

/** A copy with one flipped bit, or with up to 8 random bytes, below `end`. */
function damage(random: SeededRandom, bytes: Buffer, end = bytes.length): Buffer {
  const [copy, at] = [Buffer.from(bytes), random.below(end)];
  if (random.chance(0.5)) copy[at]! ^= 1 << random.below(8);
  else copy.set(random.bytes(Math.min(1 + random.below(8), end - at)), at);
  return copy;
}

const logEnd = log.findLastIndex(Boolean) + 1;
const epoch = 2 ** 32;
const create = (path: string, parentCreates: number, isEphemeral = false) =>
  request(opcodes.create, path, 'new', openAcl, isEphemeral, parentCreates);

t.test('import: reads each kind of node from a snapshot', async (t) => {
  const source = await readZooKeeper(vectors);
  t.hasStrict(source, { zxid: lastZxid, ephemeralCount: 1, hasLogs: true, defect: undefined });
  const nodes = nodesOf(source);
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

t.test('import: every form of the files results in the same tree', async (t) => {
  const expected = nodesOf(await readZooKeeper(vectors));
  const forms: Readonly<Record<string, Files>> = {
    gzip: { 'snapshot.15.gz': gzipSync(snapshot) },
    Snappy: { 'snapshot.15.snappy': snappySnapshot },
    'no snapshot': { 'log.1': log },
    'a snapshot that has later writes than its name': { 'snapshot.4': snapshot, 'log.1': log },
    'an unfinished snapshot': { 'snapshot.15': snapshot.subarray(0, 900), 'log.1': log },
    'an empty newest log': { 'snapshot.15': snapshot, 'log.1': log, 'log.16': Buffer.alloc(0) },
  };
  for (const [name, files] of Object.entries(forms)) {
    const source = await read(t, files);
    t.strictSame([nodesOf(source), source.defect], [expected, undefined], name);
    t.ok(source.isVerified, "it has ZooKeeper's digest");
  }
  const data = await folderWith(t, { 'snapshot.4': snapshot });
  t.hasStrict(await readZooKeeper(data, vectors), { transactionCount: 17, defect: undefined });
});

t.test('import: replays the ends of sessions and new epochs, up to a torn record', async (t) => {
  const torn = recordOf(epoch + 4, create('/torn', 9)).subarray(0, -9);
  const source = await read(t, {
    'log.1': logOf(recordOf(1, create('/a', 1)), recordOf(2, create('/a/own', 1, true)), torn),
    'log.100000001': logOf(
      recordOf(epoch + 1, request(opcodes.setData, '/a', 'set', 1)),
      recordOf(epoch + 2, request(opcodes.error, -101)),
      recordOf(epoch + 3, request(opcodes.closeSession)),
      torn,
      Buffer.alloc(10_000),
    ),
  });
  t.hasStrict(source, { zxid: epoch + 3, ephemeralCount: 0, defect: undefined });
  t.match(source.warnings, [/not finish .*log.100000001 at byte/]);
  t.hasStrict(nodesOf(source)['/a'], { data: 'set', version: 1, creates: 1, pzxid: epoch + 3 });
  t.notOk(nodesOf(source)['/torn']);
});

t.test('import: names the transactions that the files lack', async (t) => {
  const set = request(opcodes.setData, '/app', 'three', 2);
  const after = (...records: Buffer[]) => ({
    'snapshot.15': snapshot,
    'log.16': logOf(...records),
  });
  const flipped = recordOf(0x16, set).fill(7, 20, 21);
  const wrongDigest = request(opcodes.setData, ...set.fields, 2, { long: 1 });
  const cases: readonly (readonly [Files, RegExp])[] = [
    [after(recordOf(0x17, set)), /between 0x15 and 0x17 are lost/],
    [after(recordOf(epoch + 2, set)), /between 0x15 and 0x100000002 are lost/],
    [after(flipped, recordOf(epoch + 1, set)), /log.16 is damaged at byte 16/],
    [after(flipped), /damaged at byte 16: transactions after 0x15 may be lost/],
    [after(recordOf(0x16, request(77))), /type 77 at 0x16/],
    [after(recordOf(0x16, wrongDigest)), /have the digest/],
    [{ 'snapshot.4': snapshot }, /reached 0x15.*no log .* 0x4/],
    [{ ...after(), 'snapshot.20': log }, /had reached 0x20/],
    [{ ...after(recordOf(epoch + 1, set)), 'snapshot.20': log }, /snapshot at 0x20 cannot be read/],
    [{ 'log.500000001': logOf(recordOf(5 * epoch + 1, set)) }, /no log creates/],
  ];
  for (const [files, defect] of cases) t.match((await read(t, files)).defect, defect);
  await t.rejects(read(t, { 'snapshot.15.gz': gzipSync(snapshot).subarray(0, -9) }), /damaged/);
  await t.rejects(read(t, { 'snapshot.15': log }), /not a snapshot/);
  await t.rejects(read(t, {}), { name: 'OperatorError', message: /has no snapshot/ });
});

t.test(
  'import: a damaged snapshot is refused, unless only bytes after its tree differ',
  async (t) => {
    const random = new SeededRandom(1n, 'snapshots');
    const nodesIn = (input: Buffer) => {
      const parsed = parseSnapshot(input);
      return typeof parsed === 'string' ? undefined : parsed.tree.nodes;
    };
    const intact = nodesIn(snapshot);
    const inputs = [snapshot, snappySnapshot].flatMap((file) => [
      ...Array.from(file.keys(), (length) => file.subarray(0, length)),
      ...Array.from({ length: 2_000 }, () => damage(random, file)),
    ]);
    const isMisread = (input: Buffer): boolean =>
      !isDeepStrictEqual(nodesIn(input) ?? intact, intact);
    t.equal(inputs.findIndex(isMisread), -1);
  },
);

t.test('import: damage in a log never loses a transaction in silence', async (t) => {
  const replay = (bytes: Buffer) => {
    const start = { zxid: 0, newestZxid: 0, digest: undefined, requiredZxids: [] };
    const replayed = new Replay({ ...start, tree: SourceTree.initial(), isInitial: true });
    replayed.applyLog('log', logFileOf(bytes));
    return { zxid: replayed.zxid, isTorn: replayed.tornAt !== undefined, ...replayed.conclude() };
  };
  const cut = Array.from({ length: logEnd + 1 }, (_, length) => replay(log.subarray(0, length)));
  t.ok(
    cut.every(({ zxid, defect }, length) => !defect && zxid >= (cut[length - 1]?.zxid ?? 0)),
    'a log that is cut off is an earlier state',
  );
  const random = new SeededRandom(1n, 'logs');
  const padded = Buffer.concat([log.subarray(0, logEnd), Buffer.alloc(100)]);
  const isSilent = ({ zxid, defect, isVerified, isTorn }: ReturnType<typeof replay>): boolean =>
    defect === undefined &&
    !(isVerified && (zxid === lastZxid || (isTorn && zxid === lastZxid - 1)));
  const damaged = Array.from({ length: 1_000 }, () => replay(damage(random, padded, logEnd)));
  t.strictSame(damaged.filter(isSilent), []);
});

t.test('import: a log is read a bounded number of times, whatever it has', async (t) => {
  // Each 16 bytes look like the header of a record that ends 1 MiB later.
  const unit = Buffer.from('0000000000000001' + '00100000' + '42424242', 'hex');
  const bytes = logOf(Buffer.alloc(4 << 20, unit));
  let readBytes = 0;
  const read = (at: number, count: number): Buffer => {
    readBytes += count;
    return bytes.subarray(at, at + count);
  };
  t.strictSame([...readLog({ length: bytes.length, read })], [{ kind: 'damage', at: 16 }]);
  t.ok(readBytes < 4 * bytes.length);
});
