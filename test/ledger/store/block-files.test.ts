/** Seeded damage to the files of blocks, which the scan for a rebuild of the database must survive. */
import t from 'tap';
import type { Folder } from '../../../base/io/disk.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { BlockFiles } from '../../../ledger/store/block-files.ts';
import { verifiedEntry } from '../../../ledger/store/block-integrity.ts';
import { damage } from '../../support/damage.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { makeChain } from '../../support/unsigned-chain.ts';
import { VirtualDisk } from '../../support/virtual-disk.ts';

const entries = makeChain(30).map((block) => verifiedEntry(nodeCrypto, block));
const markers = new SeededRandom(2n, 'marker');

const createDisk = (seed = 1): VirtualDisk =>
  new VirtualDisk({
    random: new SeededRandom(BigInt(seed), 'disk'),
    scheduleCompletion: queueMicrotask,
  });

const open = (folder: Folder): Promise<BlockFiles> =>
  BlockFiles.open(folder, { segmentBytes: 2_500, randomBytes: (count) => markers.bytes(count) });

/** Writes all entries, in groups of up to four. Returns the files. */
async function writeFiles(): Promise<readonly (readonly [string, Uint8Array])[]> {
  const folder = createDisk().mount();
  const files = await open(folder);
  for (let from = 0, count = 1; from < entries.length; from += count, count = 1 + (from % 4))
    await files.append(entries.slice(from, from + count));
  await files.close();
  return Promise.all(
    (await folder.list()).map(async (name) => {
      const file = await folder.open(name, 'r');
      return [name, await file.read(0, new Uint8Array(await file.size()))] as const;
    }),
  );
}

/** The numbers of the blocks that a scan finds. Throws if one has wrong contents or a wrong place. */
async function scan(folder: Folder, durableHeight = entries.length): Promise<number[]> {
  const files = await open(folder);
  const numbers: number[] = [];
  for await (const { number, bytes, place } of files.scan({ from: 0, durableHeight })) {
    const again = (await files.readEntry(number, place))?.bytes ?? bytes;
    if (![bytes, again].every((read) => Buffer.from(read).equals(entries[number]!.bytes)))
      throw new Error(`block ${number} has wrong contents`);
    numbers.push(number);
  }
  return numbers;
}

const written = await writeFiles();

t.test('segments: a flipped bit costs at most one block', async (t) => {
  t.ok(written.length > 2, `${written.length} segments`);
  const random = new SeededRandom(3n, 'flips');
  let lostTotal = 0;
  for (let run = 0; run < 300; run++) {
    const folder = createDisk().mount();
    const hit = random.below(written.length);
    for (const [i, [name, original]] of written.entries()) {
      const bytes = original.slice();
      if (i === hit) bytes[random.below(bytes.length)]! ^= 1 << random.below(8);
      await (await folder.open(name, 'w+')).write(0, bytes);
    }
    const lost = entries.length - (await scan(folder)).length;
    if (lost > 1) t.fail(`run ${run}: ${lost} blocks`);
    lostTotal += lost;
  }
  t.ok(lostTotal > 100, `${lostTotal} lost blocks`);
});

t.test('segments: damaged and truncated files never give a wrong block', async (t) => {
  const random = new SeededRandom(4n, 'damage');
  for (let run = 0; run < 300; run++) {
    const folder = createDisk().mount();
    for (const [name, original] of written) {
      if (random.chance(0.1)) continue;
      const bytes = random.chance(0.5) ? damage(random, original) : original;
      const end = random.chance(0.3) ? random.below(bytes.length) : bytes.length;
      await (await folder.open(name, 'w+')).write(0, bytes.subarray(0, end));
    }
    await scan(folder);
    // New blocks replace what is left of the old ones.
    const from = random.below(entries.length);
    await (await open(folder)).append(entries.slice(from));
    const found = (await scan(folder)).filter((number) => number >= from);
    if (found.length !== entries.length - from) t.fail(`run ${run}: ${found}`);
  }
});

t.test('segments: the last write counts only if the tip file confirms it', async (t) => {
  const folder = createDisk().mount();
  const files = await open(folder);
  for (const from of [0, 2, 4]) await files.append(entries.slice(from, from + 2));
  t.strictSame(await scan(folder, 1), [0, 1, 2, 3]);
  t.strictSame(await scan(folder, 6), [0, 1, 2, 3, 4, 5]);
});

t.test('segments: an unreadable sector costs the blocks in it', async (t) => {
  const counts: number[] = [];
  for (let run = 0; run < 20; run++) {
    const disk = createDisk(run);
    const folder = disk.mount();
    for (const [name, bytes] of written) {
      const file = await folder.open(name, 'w+');
      await file.write(0, bytes);
      await file.sync();
    }
    disk.corrupt('segment', 'unreadable');
    counts.push(entries.length - (await scan(folder)).length);
  }
  t.ok(Math.min(...counts) > 0 && Math.max(...counts) < 20, `lost blocks: ${counts}`);
});

t.test('copies: those behind an interrupted write are found', async (t) => {
  const folder = createDisk().mount();
  const [{ place } = {}] = await (await open(folder)).appendCopies([entries[3]!]);
  const torn = await (await folder.open(place!.file, 'r')).read(0, new Uint8Array(100));
  await (await folder.open(place!.file, 'w+')).write(0, torn);
  await (await open(folder)).appendCopies([entries[7]!, entries[5]!]);
  t.strictSame([...(await (await open(folder)).findCopies()).keys()], [7, 5]);
});
