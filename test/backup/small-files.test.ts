import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import t from 'tap';
import { basesOf, listSmallFiles } from '../../cli/backup/small-files.ts';
import { counterFolder, ordererFolder } from '../../cli/fabric/home.ts';
import { counterHome, ordererHome } from '../../cli/network/home.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

for (const [kind, ordererOf, counterOf, settings] of [
  ['rest', ordererHome, counterHome, 'orderer.json'],
  ['fabric', ordererFolder, counterFolder, 'orderer.yaml'],
] as const) {
  t.test(`backup: has no file of a counter, in a network of the kind ${kind}`, async (t) => {
    const home = await makeTempFolder(t);
    const [orderer, counter] = [ordererOf(home, 1), counterOf(home, 1)];
    for (const file of [
      join(orderer, settings),
      join(counter, 'key.pem'),
      join(counter, 'state'),
    ]) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, '');
    }
    t.strictSame(
      listSmallFiles(kind, basesOf({ kind, home: orderer }, { home })).map(({ path }) => path),
      [settings, relative(home, join(orderer, settings))],
    );
  });
}
