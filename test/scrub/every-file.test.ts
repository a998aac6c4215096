/**
 * Damages every kind of file in the folder of a stopped and of a running orderer. Each kind gets one damage in each
 * state, in rotation. With the argument `all`, which takes minutes, every file gets every damage, pruned or not.
 */
import { strict as assert } from 'node:assert';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pLimit from 'p-limit';
import t from 'tap';
import { attempt } from '../../base/attempt.ts';
import { scanSegment } from '../../orderer/journal/scan.ts';
import { filesIn, isChecked, uncheckedFilesIn } from '../recovery/file-damage.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { createClusters, type DiskCluster } from './disk-cluster.ts';

const [, , extent, filter = ''] = process.argv;
const parent = await makeTempFolder(t);
const [own, foreign] = await Promise.all([
  createClusters(parent, 'main'),
  createClusters(parent, 'other'),
]);

/** Numbers and random parts of names change with each start. */
const kindOf = (file: string): string => file.replace(/[0-9a-f]{16,}|\d+/g, 'N');

/** Of the journal, only the files with records that a start needs. The others wait to be overwritten. */
function filesLike(file: string, home: string): string[] {
  const files = filesIn(home).filter((each) => kindOf(each) === kindOf(file));
  if (!file.startsWith('journal/')) return files;
  const serialOf = (name: string): number => Number(name.slice(-10));
  const scan = (name: string) =>
    scanSegment(
      new Uint8Array(attempt(() => readFileSync(join(home, name))) ?? []),
      serialOf(name),
    );
  const { oldestSegment, serial } = files.flatMap((name) => scan(name).groups).at(-1)!.header;
  return files.filter((name) => oldestSegment <= serialOf(name) && serialOf(name) <= serial);
}

function readCounterpart(file: string, cluster: DiskCluster): Buffer | undefined {
  const home = cluster.homeOf();
  const [name] = existsSync(join(home, file)) ? [file] : filesLike(file, home);
  return name === undefined ? undefined : readFileSync(join(home, name));
}

/** An offset in the written part: before the filler at the end, or in the first of two slots. */
const middleOf = (bytes: Buffer): number =>
  bytes.length === 8192
    ? 20
    : Math.max(
        0,
        bytes.findLastIndex((byte) => byte !== 0 && byte !== 0xff),
      ) >> 1;

/** Returns the new content; undefined if it does not apply. */
type Damage = (
  bytes: Buffer,
  file: string,
  earlier: DiskCluster,
) => Uint8Array | 'deleted' | undefined;

const damages: Readonly<Record<string, Damage>> = {
  flipped: (bytes) =>
    bytes.length > 0 ? bytes.with(middleOf(bytes), bytes[middleOf(bytes)]! ^ 0x40) : undefined,
  truncated: (bytes) => bytes.subarray(0, middleOf(bytes)),
  zeroed: (bytes) => Buffer.from(bytes).fill(0, middleOf(bytes)),
  deleted: () => 'deleted',
  older: (_, file, earlier) => readCounterpart(file, earlier),
  swapped: (_, file) => readCounterpart(file, foreign.pruned),
};

/** A crash or an earlier version can leave the same, so it is repaired without a report (`docs/backup.md`). */
const unreported = [
  /^stopped (tip|evidence|ledger\/merkle\/head) older/,
  /^stopped (format|evidence|mark|ledger\/(index|merkle\/head)).* deleted/,
  /^stopped ledger\/database\/N.log/,
  // The command calls such a folder a copy, which all folders of this test are.
  /^stopped boot (older|swapped)/,
];

/** Nothing tells which of two files is the right one, so the error must name the file and the remedy. */
const leftToOperator: readonly (readonly [RegExp, RegExp])[] = [
  [/^stopped format /, /format .*from another orderer/],
  [/genesis.block swapped/, /genesis.block.* another (chain|network).*copy the right file/],
  [/ tip swapped/, /delete (the file "tip"|this file)/],
  [/journal\/segment.* swapped/, /journal is .*another channel/],
];

type Case = { readonly name: string; readonly run: () => Promise<void> };
let copyCount = 0;

function casesOf(source: DiskCluster, earlier: DiskCluster, file: string, state: string): Case[] {
  const position = filesLike(file, source.homeOf()).indexOf(file);
  return Object.entries(damages).flatMap(([how, damage]) => {
    const name = `${state} ${kindOf(file)} ${how} (${position})`;
    const change = (home: string) => {
      const present = filesLike(file, home)[position] ?? filesLike(file, home)[0]!;
      const bytes = readFileSync(join(home, present));
      const content = damage(bytes, present, earlier);
      const isChanged = content === 'deleted' || (content !== undefined && !bytes.equals(content));
      return isChanged ? { path: join(home, present), content } : undefined;
    };
    async function run(): Promise<void> {
      const cluster = source.copyTo(join(parent, `copy-${copyCount++}`));
      try {
        if (state === 'running') await cluster.start().then(() => cluster.order(1));
        // A checkpoint that is still under way could trim the damaged file.
        if (state === 'running' && file.startsWith('journal/')) await cluster.scrub();
        const { path, content } = change(cluster.homeOf()) ?? {};
        if (path === undefined || content === undefined) return;
        // LevelDB maps its tables into memory, so one that shrinks in place may end this process.
        if (content === 'deleted' || path.endsWith('.ldb')) rmSync(path);
        if (content !== 'deleted') writeFileSync(path, content);
        await expectRepair(cluster, name);
      } finally {
        await cluster.stop();
        rmSync(cluster.folder, { recursive: true });
      }
    }
    return change(source.homeOf()) ? { name, run } : [];
  });
}

async function expectRepair(cluster: DiskCluster, name: string): Promise<void> {
  const [, remedy] = leftToOperator.find(([cases]) => cases.test(name)) ?? [];
  let result = await cluster.scrub(remedy && 0).catch((error: Error) => {
    if (!remedy?.test(error.message)) throw error;
  });
  if (result === undefined || (result.damaged > 0 && remedy?.test(result.messages.join()))) return;
  const isReported = result.messages.length > 0;
  if (cluster.orderers.size === 0) {
    const isSaidToBeIntact = result.damaged === 0;
    await cluster.start();
    result = await cluster.scrub();
    if (isSaidToBeIntact)
      assert.deepEqual(result.messages, [], `the first check has missed: ${result.messages}`);
  } else if (remedy) result = await cluster.scrub();
  assert.equal(result.damaged, 0, `it is not repaired: ${result.messages}`);
  await cluster.useDamagedOrderer();
  await cluster.stop();
  const { messages } = await cluster.scrub();
  assert.deepEqual(messages, [], `the disk still has damage: ${messages}`);
  assert(isReported || unreported.some((cases) => cases.test(name)), 'it is not reported');
}

function selectCases(source: DiskCluster, earlier: DiskCluster): Case[] {
  const files = filesIn(source.homeOf()).filter(isChecked);
  const selected = files.filter((file) =>
    filesLike(file, source.homeOf())
      .slice(0, extent === 'all' ? undefined : 1)
      .includes(file),
  );
  return selected.flatMap((file, row) =>
    ['stopped', 'running'].flatMap((state, column) => {
      const cases = casesOf(source, earlier, file, state);
      return extent === 'all' ? cases : cases[(row + column) % cases.length]!;
    }),
  );
}

const sources = {
  pruned: [own.pruned, own.whole],
  ...(extent === 'all' && { whole: [own.whole, own.early] as const }),
} as const;
for (const [ledger, [source, earlier]] of Object.entries(sources)) {
  t.test(`scrub: damage in any file of a ${ledger} channel is reported and repaired`, async (t) => {
    t.strictSame(uncheckedFilesIn(source.homeOf()), [], 'every file has a check');
    const limit = pLimit(4);
    const cases = selectCases(source, earlier).filter(({ name }) => new RegExp(filter).test(name));
    const check = ({ name, run }: Case) =>
      run().then(
        () => t.pass(name),
        ({ message }: Error) => t.fail(`${name}: ${message}`),
      );
    await Promise.all(cases.map((each) => limit(check, each)));
  });
}
