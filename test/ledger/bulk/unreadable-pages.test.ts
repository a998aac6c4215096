import { readdir, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { diskFolder } from '../../../base/io/disk.ts';
import { nativeBulk } from '../../../ledger/bulk/native.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { openStore } from '../../../ledger/store/disk-store.ts';
import { createEarlierLedger } from '../../support/earlier-ledger.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { makeChain } from '../../support/unsigned-chain.ts';

t.test('unreadable pages: a table that is cut while it is mapped is damage', async (t) => {
  t.type(nativeBulk(), 'object', 'the addon handles SIGBUS');
  const home = diskFolder(await makeTempFolder(t));
  await createEarlierLedger(home.path, makeChain(60));
  await (await openStore({ home, crypto: nodeCrypto })).close();
  // At the next start, LevelDB moves the records from its log into a table.
  const notes: string[] = [];
  const store = await openStore({ home, crypto: nodeCrypto, onNote: (note) => notes.push(note) });
  t.match(await store.block(0), { kind: 'block' });
  const folder = join(home.path, 'ledger/database');
  const [table = ''] = (await readdir(folder)).filter((name) => name.endsWith('.ldb'));
  await truncate(join(folder, table), 4096);
  t.strictSame(await store.scrub(() => {}), { blocks: 60, damaged: 0 });
  t.match(notes, [/the database is damaged/]);
  await store.close();
});
