/** Ledgers of earlier stored formats get format 9 at their first start, also if they are damaged. */
import { spawn } from 'node:child_process';
import { cp, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import t, { type Test } from 'tap';
import { crc32c } from '../../../base/crc32c.ts';
import { diskFolder, type Folder } from '../../../base/io/disk.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { openStore } from '../../../ledger/store/disk-store.ts';
import { openLedgerReader } from '../../../ledger/store/ledger-reader.ts';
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

async function createLedger(t: Test, repaired: readonly number[] = []): Promise<string> {
  const home = await makeTempFolder(t);
  await createEarlierLedger(
    home,
    chain,
    repaired.map((number) => chain[number]!),
  );
  return home;
}

async function findFile(home: string, pattern: RegExp): Promise<string> {
  const folder = join(home, 'ledger/blocks');
  return join(folder, (await readdir(folder)).find((name) => pattern.test(name))!);
}

async function findDamaged(home: string): Promise<number[]> {
  const store = await openLedger(home);
  const damaged: number[] = [];
  for (const { number, parts } of chain) {
    const found = await store.block(number);
    if (found.kind !== 'block' || !Buffer.concat(parts).equals(found.bytes)) damaged.push(number);
  }
  await store.close();
  return damaged;
}

t.test('migration: blocks in LevelDB are written into segments, with progress', async (t) => {
  const home = await makeTempFolder(t);
  await createEarlierLedger(home, chain.slice(0, 40));
  for (const height of [40, 50, 60]) {
    const progress: string[] = [];
    const onNote = (step: string) => progress.push(step);
    const store = await openStore({ home: diskFolder(home), crypto: nodeCrypto, onNote });
    t.strictSame([store.height, store.notes], [height, []]);
    const steps = /^migrating .* to stored format 9.*\nconverting: 40 of 40 blocks$/;
    t.match(progress.join('\n'), height === 40 ? steps : /^$/);
    for (const block of chain.slice(0, height + 10)) store.append(block);
    t.strictSame(await findDamagedBlocks(t, store, chain.slice(0, height + 10)), []);
    await store.close();
  }
  t.strictSame(await readdir(join(home, 'ledger')), ['blocks', 'database', 'index', 'repaired']);
});

t.test('migration: earlier versions refuse the folder, and remove nothing', async (t) => {
  const home = await createLedger(t);
  await (await openLedger(home)).close();
  // Each of them opens a database in one of these folders first.
  for (const name of ['blocks', 'repaired']) {
    const opening = new Level(join(home, 'ledger', name), { createIfMissing: false }).open();
    await t.rejects(opening, { cause: { message: /format 9, .*later version/ } });
  }
  t.strictSame(await findDamaged(home), []);
});

t.test('migration: does not touch a ledger that an earlier version has open', async (t) => {
  const home = await createLedger(t);
  const code = `new (require('level').Level)(process.argv[1]).open().then(() => { console.log(); process.stdin.resume(); })`;
  const holder = spawn(process.execPath, ['-e', code, join(home, 'ledger/repaired')]);
  t.teardown(() => holder.kill());
  await new Promise((resolve) => holder.stdout.once('data', resolve));
  await t.rejects(openLedger(home), /another process uses it/);
  t.strictSame(await readdir(join(home, 'ledger')), ['blocks', 'repaired']);
});

t.test('migration: damaged blocks are left out, unless they were repaired', async (t) => {
  t.equal(crc32c(Buffer.from('123456789')), 0xe3069283);
  const [home, repaired] = [await createLedger(t), await createLedger(t, [...chain.keys()])];
  for (const each of [home, repaired])
    await changeFile(await findFile(each, /\.ldb$/), (bytes) => damageBlocks(bytes, chain));
  const reader = await openLedgerReader(repaired);
  t.strictSame(Buffer.from(await reader.block(30)), Buffer.concat(chain[30]!.parts));
  await reader.close();
  t.strictSame(await findDamaged(repaired), []);
  // LevelDB has a checksum for about 4 KiB, so small neighbours are lost too.
  const lost = await findDamaged(home);
  t.ok([20, 30, 40].every((number) => lost.includes(number)) && lost.length < 45, `${lost}`);
  await checkRepair(t, home, chain, lost, false);
});

t.test('migration: survives damage at which LevelDB aborts or does not open', async (t) => {
  const damages: Record<string, [(home: string) => Promise<void>, lostMax: number]> = {
    // LevelDB asserts that the length of the first key is valid.
    'a length in a table': [
      async (home) => changeFile(await findFile(home, /\.ldb$/), (bytes) => (bytes[1] = 1)),
      20,
    ],
    'the manifest': [
      async (home) => changeFile(await findFile(home, /^MANIFEST/), (bytes) => bytes.fill(7, 20)),
      0,
    ],
    'no CURRENT': [async (home) => rm(await findFile(home, /^CURRENT/)), 0],
    'an empty table': [async (home) => writeFile(await findFile(home, /\.ldb$/), ''), 60],
    'the index of a table': [
      async (home) =>
        changeFile(await findFile(home, /\.ldb$/), (bytes) => (bytes[bytes.length - 60]! ^= 1)),
      60,
    ],
  };
  for (const [name, [damage, lostMax]] of Object.entries(damages)) {
    const home = await createLedger(t);
    await damage(home);
    const { length } = await findDamaged(home);
    t.ok(length <= lostMax, `${name}: ${length} blocks are lost`);
  }
});

/** A folder whose calls fail from the given one on, as if the process had ended before it. */
function interrupted(folder: Folder, steps: { left: number }): Folder {
  return new Proxy(folder, {
    get(_, name: keyof Folder) {
      if (name === 'folder') return (inner: string) => interrupted(folder.folder(inner), steps);
      if (name === 'path') return folder.path;
      return async (...args: never[]) => {
        const isStep = ['list', 'rename', 'remove', 'sync'].includes(name);
        if (isStep && steps.left-- <= 0) throw new Error('interrupted');
        return (folder[name] as (...args: never[]) => unknown)(...args);
      };
    },
  });
}

t.test('migration: goes on after an interruption at any step', async (t) => {
  const original = await createLedger(t, [...chain.keys()].slice(5));
  await changeFile(await findFile(original, /\.ldb$/), (bytes) => damageBlocks(bytes, chain));
  let count = 0;
  for (let isComplete = false; !isComplete; count += 2) {
    const home = await makeTempFolder(t);
    await cp(original, home, { recursive: true });
    const folder = interrupted(diskFolder(home), { left: count });
    isComplete = await openStore({ home: folder, crypto: nodeCrypto, segmentBytes: 8_000 }).then(
      (store) => store.close().then(() => true),
      (error) => (error.message === 'interrupted' ? false : Promise.reject(error)),
    );
    t.strictSame(await findDamaged(home), [], `after ${count} steps`);
  }
  t.ok(count > 20, `${count} steps`);
});
