import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { HeightMark, isOverwrittenFolder } from '../../orderer/recovery/height-mark.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/** A folder at height 9, and a copy of it from height 5. */
async function createFolders(t: Test) {
  const parent = await makeTempFolder(t);
  const [path, copy] = [join(parent, 'orderer'), join(parent, 'copy')];
  mkdirSync(path);
  const home = diskFolder(path);
  const mark = (await HeightMark.create(home, (error) => t.error(error)))!;
  mark.advance(5);
  await mark.close();
  execFileSync('cp', ['-a', path, copy]);
  mark.advance(9);
  await mark.close();
  return { home, path, copy };
}

t.test('height mark: a change of the mode or of the times is no restore', async (t) => {
  const { home, path } = await createFolders(t);
  execFileSync('chmod', ['-R', 'g+rwX', path]);
  execFileSync('touch', [join(path, 'mark', readdirSync(join(path, 'mark'))[0]!)]);
  t.notOk(await isOverwrittenFolder(home, 9));
  t.notOk(await isOverwrittenFolder(home, 10), 'the process ended before the rename');
  t.notOk(await isOverwrittenFolder(home, undefined), 'the ledger is damaged');
});

t.test('height mark: a copy that is written over the folder is recognised', async (t) => {
  const { home, path, copy } = await createFolders(t);
  t.ok(await isOverwrittenFolder(home, 5), 'the copy had no mark');
  execFileSync('cp', ['-a', `${copy}/.`, path]);
  t.ok(await isOverwrittenFolder(home, undefined), 'by the earlier mark alone');
  await HeightMark.create(home, (error) => t.error(error));
  t.notOk(await isOverwrittenFolder(home, 5), 'until the next start has replaced the marks');
});

t.test('height mark: a copy that also deletes newer files is recognised', async (t) => {
  const { home, path, copy } = await createFolders(t);
  rmSync(join(path, 'mark'), { recursive: true });
  t.notOk(await isOverwrittenFolder(home, 9), 'earlier versions wrote no mark');
  execFileSync('cp', ['-a', `${copy}/.`, path]);
  t.ok(await isOverwrittenFolder(home, 5));
});
