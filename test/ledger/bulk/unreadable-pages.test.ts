import { readdir, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { nativeBulk } from '../../../ledger/bulk/native.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { diskFolder } from '../../../ledger/io/disk.ts';
import { openStore } from '../../../ledger/store/disk-store.ts';
import { createEarlierLedger } from '../../support/earlier-ledger.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { makeChain } from '../../support/unsigned-chain.ts';

t.test('unreadable pages: a table that is cut while it is mapped is damage', async (t) => {
  t.type(nativeBulk(), 'object', 'the addon handles SIGBUS');
  const home = diskFolder(await makeTempFolder(t));
  await createEarlierLedger(home.path, makeChain(60));
  // At the start, LevelDB moves the blocks from its log into a table.
  const store = await openStore({ home, crypto: nodeCrypto });
  t.match(await store.block(0), { kind: 'block' });
  const folder = join(home.path, 'ledger/level');
  const [table = ''] = (await readdir(folder)).filter((name) => name.endsWith('.ldb'));
  await truncate(join(folder, table), 4096);
  const { damaged } = await store.scrub(() => {});
  t.ok(damaged > 0, `${damaged} damaged blocks`);
  await store.close();
});
