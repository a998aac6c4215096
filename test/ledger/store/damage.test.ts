/**
 * Corrupted, truncated and missing files of a ledger: the store detects them, returns no damaged
 * block, and can be repaired.
 */
import { strict as assert } from 'node:assert';
import { cp, readdir, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { diskFolder } from '../../../base/io/disk.ts';
import { createStore } from '../../../ledger/store/disk-store.ts';
import type { NewBlock } from '../../../ledger/store-interface.ts';
import { unknownIndex } from '../../../ledger/types.ts';
import {
  changeFile,
  checkRepair,
  damageBlocks,
  findDamagedBlocks,
  openLedger,
} from '../../support/damaged-ledger.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import {
  envelopeIdOfName,
  makeChain,
  namedEnvelope,
  nextBlock,
} from '../../support/unsigned-chain.ts';

const chain = makeChain(60);

/** A ledger with the whole chain in one segment. */
async function createLedger(t: Test): Promise<string> {
  const home = await makeTempFolder(t);
  await createStore(diskFolder(home));
  const store = await openLedger(home);
  for (const block of chain) store.append(block);
  await store.close();
  return home;
}

async function findSegment(home: string): Promise<string> {
  const folder = join(home, 'ledger/blocks');
  const segments = (await readdir(folder)).filter((name) => name.startsWith('segment-'));
  assert.equal(segments.length, 1);
  return join(folder, segments[0]!);
}

t.test(
  'damage: a flipped bit in a block, its signatures or its summary is detected and repaired',
  async (t) => {
    const home = await createLedger(t);
    await changeFile(await findSegment(home), (bytes) => damageBlocks(bytes, chain));
    await checkRepair(t, home, chain, [20, 30, 40]);
  },
);

t.test('damage: a read into a buffer ends before a damaged block, and names it', async (t) => {
  const home = await createLedger(t);
  await changeFile(await findSegment(home), (bytes) => damageBlocks(bytes, chain));
  const store = await openLedger(home);
  const reported: [number, string][] = [];
  store.onDamage((number, why) => reported.push([number, why]));
  const buffer = new Uint8Array(2 ** 20);
  const intact = await store.blocksInto(0, 20, buffer);
  t.ok(intact.length === 20 && intact.every((block) => block.buffer === buffer.buffer));
  for (const from of [15, 25, 35]) t.equal((await store.blocksInto(from, 9, buffer)).length, 5);
  t.equal(reported.length, 3);
  t.match(reported, [
    [20, /data hash/],
    [30, /malformed/],
    [40, /its entry/],
  ]);
  await store.repair(chain[20]!);
  t.equal((await store.blocksInto(20, 9, buffer)).length, 1, 'the copy is in another file');
  t.strictSame(
    (await store.blocks(15, 9, 2 ** 20)).map((block) => Buffer.from(block)),
    chain.slice(15, 24).map(({ parts }) => Buffer.concat(parts)),
  );
  await store.close();
});

t.test('damage: a transaction in a lost sector is not said to be absent', async (t) => {
  const home = await createLedger(t);
  const store = await openLedger(home);
  await changeFile(await findSegment(home), (bytes) => {
    const sector = bytes.indexOf(chain[20]!.parts[1]!) & ~4095;
    bytes.fill(0, sector, sector + 4096);
  });
  const id = envelopeIdOfName('20/1');
  t.strictSame(await store.transaction(id), { block: 20, index: unknownIndex });
  await store.repair(chain[20]!);
  t.strictSame(await store.transaction(id), { block: 20, index: 1 });
  await store.close();
});

t.test('damage: a flipped bit in the header of an entry costs this block only', async (t) => {
  const home = await createLedger(t);
  await changeFile(await findSegment(home), (bytes) => {
    // The header is before the summary, which begins with the hash.
    bytes[bytes.indexOf(chain[25]!.headerHash) - 10]! ^= 1; // a length
    bytes[bytes.indexOf(chain[35]!.headerHash) - 1]! ^= 1; // the checksum
  });
  // Also without the database, which knows where the next entry begins.
  const copy = await makeTempFolder(t);
  await cp(home, copy, { recursive: true });
  await rm(join(copy, 'ledger/database'), { recursive: true });
  await checkRepair(t, home, chain, [25, 35]);
  await checkRepair(t, copy, chain, [25, 35], false);
});

t.test('damage: a block that a start cannot index is reported without a read', async (t) => {
  const home = await createLedger(t);
  const { envelopeIds, parts } = chain[20]!;
  await changeFile(await findSegment(home), (bytes) => {
    bytes[bytes.indexOf(envelopeIds.subarray(0, 8))]! ^= 1;
    bytes[bytes.indexOf(parts[1]!) + 5]! ^= 1;
  });
  const store = await openLedger(home);
  t.equal(await new Promise((resolve) => store.onDamage(resolve)), 20);
  await store.repair(chain[20]!);
  t.strictSame(await store.transaction(envelopeIds.subarray(0, 32)), { block: 20, index: 0 });
  await store.close();
});

t.test('damage: lost blocks at the end are detected, and can be appended again', async (t) => {
  const losses = {
    'folder missing': async (home: string) => {
      await rm(join(home, 'ledger/blocks'), { recursive: true });
      return 0;
    },
    'segment missing': async (home: string) => {
      await rm(await findSegment(home));
      return 0;
    },
    'segment empty': async (home: string) => {
      await truncate(await findSegment(home));
      return 0;
    },
    'segment truncated': async (home: string) => {
      const segment = await findSegment(home);
      let length = 0;
      await changeFile(segment, (bytes) => (length = bytes.indexOf(chain[33]!.headerHash) + 50));
      await truncate(segment, length);
      return 33;
    },
  };
  for (const [name, damage] of Object.entries(losses)) {
    const home = await createLedger(t);
    const height = await damage(home);
    const store = await openLedger(home);
    t.equal(store.height, height, name);
    t.match(store.notes.at(-1), new RegExp(`blocks ${height} to 59 are lost`));
    t.equal(store.notes.length, name === 'folder missing' ? 2 : 1);
    for (const block of chain) store.append(block);
    t.strictSame(await findDamagedBlocks(t, store, chain), []);
    await store.close();
    const again = await openLedger(home);
    t.strictSame(again.notes, []);
    t.strictSame(await findDamagedBlocks(t, again, chain), []);
    await again.close();
  }
});

t.test('damage: the blocks of a deleted segment are missing, and can be repaired', async (t) => {
  const home = await makeTempFolder(t);
  await createStore(diskFolder(home));
  for (const [from, to] of [
    [0, 20],
    [20, 40],
    [40, 60],
  ]) {
    const store = await openLedger(home);
    for (const block of chain.slice(from, to)) store.append(block);
    await store.close();
  }
  const folder = join(home, 'ledger/blocks');
  const names = (await readdir(folder)).filter((name) => name.startsWith('segment-')).sort();
  t.equal(names.length, 3, 'each process begins a segment');
  await rm(join(folder, names[1]!));
  const lost = chain.slice(20, 40).map(({ number }) => number);
  await checkRepair(t, home, chain, lost, false);
});

t.test(
  'tip file: survives damage to one copy, and is created again if both are lost',
  async (t) => {
    const home = await createLedger(t);
    const tip = join(home, 'tip');
    await changeFile(tip, (bytes) => (bytes[30]! ^= 1));
    const torn = await openLedger(home);
    t.match(torn, { height: 60, notes: [/one of two copies/] });
    await torn.close();
    await writeFile(tip, 'garbage');
    const lost = await openLedger(home);
    t.match(lost, { height: 60, notes: [/missing or damaged/] });
    await lost.close();
    const restored = await openLedger(home);
    t.strictSame(restored.notes, []);
    await restored.close();
  },
);

t.test('open: reports why a ledger cannot be opened', async (t) => {
  const home = await createLedger(t);
  await rm(join(home, 'ledger/index'), { recursive: true });
  await writeFile(join(home, 'ledger/index'), '');
  await t.rejects(openLedger(home), { code: 'EEXIST' });
  await rm(join(home, 'ledger/index'));
  await (await openLedger(home)).close(); // The failed attempt has released the lock.
});

t.test('open: rejects the tip file of another chain', async (t) => {
  const [ours, theirs] = [await createLedger(t), await makeTempFolder(t)];
  await createStore(diskFolder(theirs));
  const store = await openLedger(theirs);
  store.append(nextBlock(undefined, [namedEnvelope('another')]));
  await store.close();
  await cp(join(theirs, 'tip'), join(ours, 'tip'));
  await t.rejects(openLedger(ours), /block 0 .*not match .*tip file/);
});

t.test('open: accepts other blocks in place of lost ones that the tip file names', async (t) => {
  // The folder was copied while the orderer ran: the ledger first, and the tip file later.
  const home = await makeTempFolder(t);
  await createStore(diskFolder(home));
  const append = async (...blocks: NewBlock[]): Promise<void> => {
    const store = await openLedger(home);
    for (const block of blocks) store.append(block);
    await store.close();
  };
  await append(...chain.slice(0, 3));
  await cp(join(home, 'ledger'), join(home, 'copy'), { recursive: true });
  await append(...chain.slice(3, 5));
  await rm(join(home, 'ledger'), { recursive: true });
  await rename(join(home, 'copy'), join(home, 'ledger'));
  const other = nextBlock(chain[2], [namedEnvelope('other')]);
  await append(other, nextBlock(other, [namedEnvelope('last')]));
  const store = await openLedger(home);
  t.equal(store.height, 5);
  await store.close();
});

t.test('damage: no other block repairs one while a check has the database closed', async (t) => {
  const store = await openLedger(await createLedger(t));
  const other = nextBlock(chain[19], [namedEnvelope('abandoned')]);
  const check = store.checkFiles();
  const repairs: Promise<unknown>[] = [];
  do repairs.push(store.repair(other).catch(({ message }) => message));
  while ((await Promise.race([check, nextTurn()])) === undefined);
  t.match([...new Set(await Promise.all(repairs))].join('\n'), /^.*another block 20$/);
  await store.close();
});

t.test(
  'damage: a rival of a new block is noticed while a check has the database closed',
  async (t) => {
    const store = await openLedger(await createLedger(t));
    const [kept, rival] = ['kept', 'rival'].map((name) =>
      nextBlock(chain.at(-1), [namedEnvelope(name)]),
    );
    store.append(kept!);
    await new Promise((resolve) => store.onDurable(resolve));
    const check = store.checkFiles();
    const answers = new Set<boolean>();
    do answers.add(store.conflictsWith(rival!));
    while ((await Promise.race([check, nextTurn()])) === undefined);
    t.strictSame([...answers], [true]);
    await store.close();
  },
);
