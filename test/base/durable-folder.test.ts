import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { createWholeFolder } from '../../base/io/durable-folder.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

function writeFiles(folder: string, ...names: string[]): void {
  mkdirSync(folder, { recursive: true });
  for (const name of names) writeFileSync(join(folder, name), name);
}

const fill = async (folder: string) => writeFiles(folder, 'file');
const fail = () => Promise.reject(new Error('refused'));
const listTree = (folder: string) => readdirSync(folder, { recursive: true }).sort();

t.test('whole folder: gets its name last, without the files of a killed call', async (t) => {
  const parent = await makeTempFolder(t);
  const folder = join(parent, 'folder');
  writeFiles(`${folder}.new`, 'leftover');
  let before: unknown;
  const onDurable = async () => {
    before = listTree(parent);
  };
  await createWholeFolder(folder, fill, { onDurable });
  t.strictSame(before, ['folder.new', 'folder.new/file']);
  t.strictSame(listTree(parent), ['folder', 'folder/file']);
});

t.test('whole folder: a failure of any step leaves nothing, and replaces no files', async (t) => {
  const parent = await makeTempFolder(t);
  const folder = join(parent, 'folder');
  writeFiles(folder, 'earlier');
  for (const [create, error] of [
    [() => createWholeFolder(folder, (path) => fill(path).then(fail)), /refused/],
    [() => createWholeFolder(folder, fill, { onDurable: fail }), /refused/],
    [() => createWholeFolder(folder, fill, { commit: fail }), /refused/],
    [() => createWholeFolder(folder, fill), /ENOTEMPTY|EEXIST/],
  ] as const) {
    await t.rejects(create(), error);
    t.strictSame(listTree(parent), ['folder', 'folder/earlier']);
  }
});

t.test('whole folder: the kept file outlasts a failure, if it existed before', async (t) => {
  const parent = await makeTempFolder(t);
  const [folder, unfinished] = [join(parent, 'folder'), join(parent, 'other')];
  const options = { unfinished, kept: 'key' };
  const fillWithKey = async () => writeFiles(unfinished, 'key');
  await t.rejects(createWholeFolder(folder, fillWithKey, { ...options, onDurable: fail }));
  t.notOk(existsSync(unfinished));

  writeFiles(unfinished, 'key', 'leftover');
  await t.rejects(createWholeFolder(folder, fill, { ...options, onDurable: fail }));
  t.strictSame(listTree(parent), ['other', 'other/key']);
  writeFiles(unfinished, 'leftover');
  await createWholeFolder(folder, fill, options);
  t.strictSame(listTree(parent), ['folder', 'folder/file', 'folder/key']);
});

t.test('whole folder: another step may take the place of the rename', async (t) => {
  const folder = await makeTempFolder(t);
  const unfinished = join(folder, 'inner');
  const commit = () => rename(join(unfinished, 'file'), join(folder, 'file'));
  await createWholeFolder(folder, fill, { unfinished, commit });
  t.strictSame(listTree(folder), ['file', 'inner']);
});
