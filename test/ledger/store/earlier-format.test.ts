/**
 * Ledgers of stored formats 1 and 2, which have their blocks in LevelDB: they are continued in
 * segments, and damage to LevelDB's files is detected and repaired.
 */
import { strict as assert } from 'node:assert';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { diskFolder } from '../../../ledger/io/disk.ts';
import { crc32c } from '../../../ledger/store/crc32c.ts';
import { openBlockDatabase } from '../../../ledger/store/level-block-database.ts';
import { zeroDamagedParts } from '../../../ledger/store/level-table-repair.ts';
import { allBlocks, ReadTrace } from '../../../ledger/store/read-trace.ts';
import { SeededRandom } from '../../simulation/seeded-random.ts';
import { VirtualDisk } from '../../simulation/virtual-disk.ts';
import {
  changeFile,
  checkRepair,
  damageBlocks,
  findDamagedBlocks,
  openLedger,
} from '../../support/damaged-ledger.ts';
import { createEarlierLedger } from '../../support/earlier-ledger.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { makeChain } from '../../support/unsigned-chain.ts';

const chain = makeChain(60);
const blocksIn = (home: string): string => join(home, 'ledger/level');

/** A ledger with the whole chain in one LevelDB table, already opened by this version. */
async function createLedger(t: Test): Promise<string> {
  const home = await makeTempFolder(t);
  await createEarlierLedger(home, chain);
  await (await openLedger(home)).close();
  return home;
}

async function findTable(home: string): Promise<string> {
  const tables = (await readdir(blocksIn(home))).filter((name) => name.endsWith('.ldb'));
  assert.equal(tables.length, 1);
  return join(blocksIn(home), tables[0]!);
}

t.test('earlier format: a ledger is continued in segments', async (t) => {
  const home = await makeTempFolder(t);
  await createEarlierLedger(home, chain.slice(0, 30));
  for (const height of [30, 45, 60]) {
    const store = await openLedger(home);
    t.equal(store.opened.height, height);
    t.match(store.opened.notes, height === 30 ? [/earlier versions cannot open it/] : []);
    for (const block of chain.slice(0, height + 15)) store.append(block);
    t.strictSame(await findDamagedBlocks(t, store, chain.slice(0, height + 15)), []);
    await store.close();
  }
  const store = await openLedger(home);
  const blocks = await store.blocks(20, 40, 2 ** 20);
  t.equal(blocks.length, 40, 'one range from both');
  t.strictSame(await store.scrub(() => {}), { blocks: 60, damaged: 0 });
  await store.close();
});

t.test('earlier format: earlier versions refuse a ledger of format 3', async (t) => {
  const home = await createLedger(t);
  const folder = diskFolder(join(home, 'ledger'));
  const before = await readdir(join(home, 'ledger/blocks'));
  // They open the database in `blocks/` with this function.
  const reads = await ReadTrace.open(folder, 'reads');
  const opening = openBlockDatabase(folder, 'blocks', reads, []);
  await t.rejects(opening, /cannot be opened: .*stored format 3, which a later version/);
  await reads.close();
  const after = await readdir(join(home, 'ledger/blocks'));
  t.strictSame(
    before.filter((name) => !after.includes(name)),
    [],
    'no file is removed',
  );
  await checkIntact(t, home);
});

async function checkIntact(t: Test, home: string): Promise<void> {
  const store = await openLedger(home);
  t.strictSame(store.opened.notes, []);
  t.strictSame(await findDamagedBlocks(t, store, chain), []);
  await store.close();
}

t.test('earlier format: an upgrade that was interrupted is completed', async (t) => {
  const interruptions = {
    'after the database was moved': (home: string) =>
      rm(join(home, 'ledger/blocks'), { recursive: true }),
    'before the last file was written': (home: string) => rm(join(home, 'ledger/blocks/CURRENT')),
  };
  for (const interrupt of Object.values(interruptions)) {
    const home = await createLedger(t);
    await interrupt(home);
    await checkIntact(t, home);
    t.ok((await readdir(join(home, 'ledger/blocks'))).includes('CURRENT'));
  }
});

t.test(
  'LevelDB: a flipped bit in a block, its signatures or its record is detected and repaired',
  async (t) => {
    const home = await createLedger(t);
    await changeFile(await findTable(home), (bytes) => damageBlocks(bytes, chain));
    await checkRepair(t, home, chain, [20, 30, 40]);
  },
);

t.test('LevelDB: lost blocks at the end are detected, and can be appended again', async (t) => {
  const losses = {
    'LevelDB repaired it': async (home: string) =>
      changeFile(await findTable(home), (bytes) => bytes.fill(0, bytes.length - 48)),
    'missing files.*LevelDB repaired it': async (home: string) =>
      writeFile(await findTable(home), ''),
  };
  for (const [note, damage] of Object.entries(losses)) {
    const home = await createLedger(t);
    await damage(home);
    const store = await openLedger(home);
    t.equal(store.opened.height, 0);
    t.match(store.opened.notes, [new RegExp(note), /blocks 0 to 59 are lost/]);
    for (const block of chain) store.append(block);
    t.strictSame(await findDamagedBlocks(t, store, chain), []);
    await store.close();
  }
});

t.test('open: does not touch a ledger that another process has open', async (t) => {
  const home = await createLedger(t);
  const store = await openLedger(home);
  // Every new table is empty at first.
  const table = join(blocksIn(home), '999999.ldb');
  await writeFile(table, '');
  await t.rejects(openLedger(home), /another process uses it/);
  await rm(table);
  t.strictSame(await findDamagedBlocks(t, store, chain), []);
  await store.close();
});

t.test('table repair: zeroes the damaged parts of a table, and nothing else', async (t) => {
  t.equal(crc32c(Buffer.from('123456789')), 0xe3069283);
  const home = await createLedger(t);
  const table = await findTable(home);
  const original = await readFile(table);
  t.equal(await zeroDamagedParts(diskFolder(blocksIn(home)), [allBlocks]), 0);
  t.ok(original.equals(await readFile(table)));
  // The length of the first key. LevelDB asserts that it is valid.
  await changeFile(table, (bytes) => (bytes[1] = 1));
  t.equal(await zeroDamagedParts(diskFolder(blocksIn(home)), [{ from: 50, to: 51 }]), 0);
  t.equal(await zeroDamagedParts(diskFolder(blocksIn(home)), [{ from: 0, to: 1 }]), 1);
  const store = await openLedger(home);
  t.match(await store.block(0), { kind: 'damaged' });
  t.match(await store.block(59), { kind: 'block' });
  await store.close();
  // After the parts come the index and the footer with its magic.
  await changeFile(table, (bytes) => (bytes[bytes.length - 60]! ^= 1));
  t.equal(await zeroDamagedParts(diskFolder(blocksIn(home)), [{ from: 59, to: 60 }]), 1);
  t.ok((await readFile(table)).subarray(-48).every((byte) => byte === 0));
});

t.test('table repair: unreadable sectors cost only the blocks in them', async (t) => {
  const home = await createLedger(t);
  const table = await findTable(home);
  const disk = new VirtualDisk({
    random: new SeededRandom(1n, 'disk'),
    scheduleCompletion: setImmediate,
  });
  const folder = disk.mount();
  const file = await folder.open('000005.ldb', 'w+');
  await file.write(0, await readFile(table));
  await file.sync();
  disk.corrupt('000005', 'unreadable');
  await t.rejects(file.read(0, new Uint8Array(await file.size())), { code: 'EIO' });
  t.ok((await zeroDamagedParts(folder, [allBlocks])) > 0);
  const repaired = await folder.open('000005.ldb', 'r');
  await writeFile(table, await repaired.read(0, new Uint8Array(await repaired.size())));
  const store = await openLedger(home);
  const { damaged } = await store.scrub(() => {});
  t.ok(damaged > 0 && damaged < chain.length, `${damaged} damaged blocks`);
  await store.close();
});

t.test(
  'read trace: is empty after a clean exit, and has the latest reads after a crash',
  async (t) => {
    const home = diskFolder(await makeTempFolder(t));
    const cut = await ReadTrace.open(home, 'reads');
    t.strictSame(cut.interruptedReads, []);
    for (let from = 0; from < 100; from += 1) cut.record({ from, to: from + 1 });
    const next = await ReadTrace.open(home, 'reads');
    t.equal(next.interruptedReads.length, 64);
    t.ok(next.interruptedReads.some(({ from }) => from === 99));
    await next.close();
    t.strictSame((await ReadTrace.open(home, 'reads')).interruptedReads, []);
  },
);
