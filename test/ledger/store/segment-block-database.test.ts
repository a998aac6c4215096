import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { Folder } from '../../../ledger/io/disk.ts';
import type { NewRow } from '../../../ledger/store/block-database.ts';
import { storedBlockError } from '../../../ledger/store/block-integrity.ts';
import { encodeRecord } from '../../../ledger/store/record.ts';
import { SegmentBlockDatabase } from '../../../ledger/store/segment-block-database.ts';
import { SeededRandom } from '../../simulation/seeded-random.ts';
import { VirtualDisk } from '../../simulation/virtual-disk.ts';
import { damage } from '../../support/damage.ts';
import { makeChain } from '../../support/unsigned-chain.ts';

const rows: readonly NewRow[] = makeChain(30).map(({ number, headerHash, parts, envelopeIds }) => {
  const bytes = Buffer.concat(parts);
  return { number, bytes, record: encodeRecord(number, headerHash, bytes, envelopeIds) };
});

function createFolder(): Folder {
  const random = new SeededRandom(1n, 'disk');
  return new VirtualDisk({ random, scheduleCompletion: queueMicrotask }).mount();
}

function open(folder: Folder): Promise<SegmentBlockDatabase> {
  return SegmentBlockDatabase.open({
    folder,
    durableHeight: rows.length,
    segmentBytes: 2_500,
    randomBytes: (count) => new SeededRandom(2n, 'marker').bytes(count),
  });
}

/** Writes all rows, in groups of up to four. Returns the files. */
async function writeFiles(isClosed: boolean): Promise<readonly (readonly [string, Uint8Array])[]> {
  const folder = createFolder();
  const database = await open(folder);
  for (let from = 0, count = 1; from < rows.length; from += count, count = 1 + (from % 4))
    await database.write(rows.slice(from, from + count));
  if (isClosed) await database.close();
  return Promise.all(
    (await folder.list()).map(async (name) => {
      const file = await folder.open(name, 'r');
      return [name, await file.read(0, new Uint8Array(await file.size()))] as const;
    }),
  );
}

/** Reads all blocks in each way. Returns the number of blocks that are not intact. */
async function countDamaged(database: SegmentBlockDatabase): Promise<number> {
  let damaged = 0;
  const found = await database.rows(0, rows.length);
  const records = await database.records(0, rows.length);
  for (const [i, { number, bytes, record }] of rows.entries()) {
    const [single] = await database.rows(number, number + 1);
    const errors = [found[i]!, single!].map((read) => {
      const why = storedBlockError(nodeCrypto, number, read.bytes, read.record);
      if (why === undefined && !Buffer.from(bytes).equals(read.bytes!))
        throw new Error(`block ${number} has wrong contents`);
      return why;
    });
    if (errors[1] !== undefined) damaged += 1;
    for (const read of [records[i], database.recordSync(number)])
      if (read !== undefined && !Buffer.from(record).equals(read))
        throw new Error(`the record of block ${number} has wrong contents`);
  }
  return damaged;
}

for (const isClosed of [true, false]) {
  const state = isClosed ? 'closed' : 'unfinished';
  t.test(`segments: a flipped bit in ${state} files costs at most one block`, async (t) => {
    const files = await writeFiles(isClosed);
    t.ok(files.length > 2, `${files.length} segments`);
    const random = new SeededRandom(3n, 'flips');
    let damagedTotal = 0;
    for (let run = 0; run < 300; run++) {
      const folder = createFolder();
      const hit = random.below(files.length);
      for (const [i, [name, original]] of files.entries()) {
        const bytes = original.slice();
        if (i === hit) bytes[random.below(bytes.length)]! ^= 1 << random.below(8);
        await (await folder.open(name, 'w+')).write(0, bytes);
      }
      const damaged = await countDamaged(await open(folder));
      if (damaged > 1) t.fail(`run ${run}: ${damaged} blocks`);
      damagedTotal += damaged;
    }
    t.ok(damagedTotal > 100, `${damagedTotal} damaged blocks`);
  });

  t.test(`segments: damaged and truncated ${state} files never give a wrong block`, async (t) => {
    const files = await writeFiles(isClosed);
    const random = new SeededRandom(4n, 'damage');
    for (let run = 0; run < 300; run++) {
      const folder = createFolder();
      for (const [name, original] of files) {
        if (random.chance(0.1)) continue;
        const bytes = random.chance(0.5) ? damage(random, original) : original;
        const end = random.chance(0.3) ? random.below(bytes.length) : bytes.length;
        await (await folder.open(name, 'w+')).write(0, bytes.subarray(0, end));
      }
      const database = await open(folder);
      await countDamaged(database);
      // New blocks replace what is left of the old ones.
      const height = ((await database.lastNumber()) ?? -1) + 1;
      const from = random.below(Math.min(height + 1, rows.length));
      await database.write(rows.slice(from));
      await database.close();
      const again = await open(folder);
      t.equal(await again.lastNumber(), rows.length - 1);
      const found = await again.rows(from, rows.length);
      for (const [i, { bytes }] of found.entries())
        if (!Buffer.from(rows[from + i]!.bytes).equals(bytes!)) t.fail(`run ${run}: ${from + i}`);
    }
  });
}

t.test('segments: an unreadable sector costs the blocks in it', async (t) => {
  const files = await writeFiles(false);
  const counts: number[] = [];
  for (let run = 0; run < 20; run++) {
    const random = new SeededRandom(BigInt(run), 'disk');
    const disk = new VirtualDisk({ random, scheduleCompletion: queueMicrotask });
    const folder = disk.mount();
    for (const [name, bytes] of files) {
      const file = await folder.open(name, 'w+');
      await file.write(0, bytes);
      await file.sync();
    }
    disk.corrupt('segment', 'unreadable');
    counts.push(await countDamaged(await open(folder)));
  }
  t.ok(Math.max(...counts) < 20, `damaged blocks: ${counts}`);
  t.ok(
    counts.filter((count) => count > 0).length > 15,
    'few sectors have only the zeros at the end',
  );
});
