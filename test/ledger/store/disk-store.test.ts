import { join } from 'node:path';
import t, { type Test } from 'tap';
import { diskFolder } from '../../../base/io/disk.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { createStore, openStore } from '../../../ledger/store/disk-store.ts';
import type { Store } from '../../../ledger/store-interface.ts';
import { type StoreUnderTest, storeSuite } from '../../conformance/store.ts';
import { copyLiveFolder } from '../../support/live-copy.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

/** Simulates a crash by copying the files: later writes of the old store do not affect the copy. */
async function inFolder(t: Test): Promise<StoreUnderTest> {
  const root = await makeTempFolder(t);
  let incarnation = 0;
  const home = () => diskFolder(join(root, String(incarnation)));
  const crashed: Store[] = [];
  let store: Store | undefined;
  t.teardown(() => Promise.all(crashed.map((old) => old.close())));
  await createStore(home());
  return {
    async open() {
      store = await openStore({ home: home(), crypto: nodeCrypto });
      return store;
    },
    async crash() {
      if (store !== undefined) crashed.push(store);
      const { path } = home();
      incarnation += 1;
      copyLiveFolder(path, home().path);
    },
  };
}

storeSuite(t, inFolder);
