/** The reader of a backup, beside a store that repairs and prunes. */
import { constants } from 'node:os';
import t, { type Test } from 'tap';
import { diskFolder, type Folder } from '../../../base/io/disk.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { BlockFiles } from '../../../ledger/store/block-files.ts';
import { createStore, openStore } from '../../../ledger/store/disk-store.ts';
import { type LedgerReader, openLedgerReader } from '../../../ledger/store/ledger-reader.ts';
import { writePruningMarks } from '../../../ledger/store/pruning-marks.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { makeChain } from '../../support/unsigned-chain.ts';

const chain = makeChain(6);
const expected = chain.map(({ parts }) => Buffer.concat(parts));

/** It has three segments of two blocks. */
async function createLedger(t: Test): Promise<Folder> {
  const home = diskFolder(await makeTempFolder(t));
  await createStore(home);
  for (const first of [0, 2, 4]) {
    const store = await openStore({ home, crypto });
    for (const block of chain.slice(first, first + 2)) store.append(block);
    await store.close();
  }
  return home;
}

async function readAll(reader: LedgerReader): Promise<Buffer[]> {
  const blocks: Buffer[] = [];
  try {
    for await (const bytes of reader.blocks()) blocks.push(Buffer.from(bytes));
    return blocks;
  } finally {
    await reader.close();
  }
}

t.test('ledger reader: reads past bad sectors once their blocks are repaired', async (t) => {
  const home = await createLedger(t);
  let damagedNames = /^segment-0+2-/;
  const { open } = home;
  t.capture(
    Object.getPrototypeOf(home),
    'open',
    async function (this: Folder, name: string, flags: 'r') {
      const file = await open.call(this, name, flags);
      const read = file.read.bind(file);
      const error = Object.assign(new Error('bad sector'), { errno: -constants.errno.EIO });
      file.read = (at, into) =>
        at < 4096 && damagedNames.test(name) ? Promise.reject(error) : read(at, into);
      return file;
    },
  );
  await t.rejects(openLedgerReader(home.path).then(readAll), /block 2 is damaged/);
  const store = await openStore({ home, crypto });
  for (const block of chain.slice(2, 4)) await store.repair(block);
  await store.close();
  t.strictSame(await openLedgerReader(home.path).then(readAll), expected);
  damagedNames = /^tip$/;
  const blocks = await openLedgerReader(home.path).then(readAll);
  t.strictSame(blocks.slice(0, 4), expected.slice(0, 4), 'one slot of the tip file suffices');
});

t.test('ledger reader: the segments that it holds outlast their pruning', async (t) => {
  const home = await createLedger(t);
  const [one, two] = [await openLedgerReader(home.path, 1), await openLedgerReader(home.path, 2)];
  await two.block(0);
  const folder = home.folder('ledger/blocks');
  await writePruningMarks(folder, {
    oldest: 4,
    previousHash: chain[3]!.headerHash,
    kept: new Set(),
  });
  await (await BlockFiles.open(folder)).removeBelow(4);
  await t.rejects(readAll(one), /block 2 was pruned meanwhile/);
  t.strictSame(await readAll(two), expected);
});
