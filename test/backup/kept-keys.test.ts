/** The earlier TLS keys of a Fabric orderer come back with a restore. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { restoreKeptKeys } from '../../cli/backup/restore.ts';
import { listKeptKeys } from '../../cli/backup/small-files.ts';
import { keptKeysFile } from '../../fabric/channels/kept-keys.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const entry = (name: string): string =>
  `-----BEGIN CERTIFICATE-----\n${name}\n-----END CERTIFICATE-----\nkey of ${name}\n`;

t.test('backup: has the kept TLS keys, and a restore adds them to the later ones', async (t) => {
  const home = await makeTempFolder(t);
  const file = join(home, keptKeysFile);
  mkdirSync(join(home, 'trade/ledger'), { recursive: true });
  writeFileSync(join(home, 'trade/genesis.block'), '');
  writeFileSync(file, entry('listed') + entry('renewed'));
  const target = { kind: 'fabric', home, dataFolder: home } as const;
  const files = listKeptKeys(target).map((each) => ({ ...each, bytes: readFileSync(file) }));
  const plan = { targets: [target], bases: [{ orderer: home }] };

  writeFileSync(file, entry('renewed') + entry('newest'));
  t.strictSame(await restoreKeptKeys(files, plan, target), [file]);
  t.equal(readFileSync(file, 'utf8'), ['listed', 'renewed', 'newest'].map(entry).join(''));
  t.strictSame(await restoreKeptKeys(files, plan, target), []);
  rmSync(file);
  t.strictSame(await restoreKeptKeys(files, { ...plan, bases: [] }, target), [], 'another orderer');
  t.strictSame(await restoreKeptKeys(files, plan, target), [file]);
});
