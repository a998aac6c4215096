import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import {
  nameUnfinished,
  replaceFile,
  withEnding,
  writeFileDurably,
} from '../../base/io/durable-write.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('durable write: a file may have the longest name', async (t) => {
  for (const name of ['x'.repeat(255), `${'😀'.repeat(63)}xxx`]) {
    const folder = await makeTempFolder(t);
    const file = join(folder, name);
    await writeFileDurably(file, 'first', { isNew: true });
    await writeFileDurably(file, 'second');
    writeFileSync(nameUnfinished(file), 'of a killed process');
    const other = nameUnfinished(`${file.slice(0, -1)}y`);
    writeFileSync(other, 'of another file');
    await replaceFile(file, 'third', 0o600);
    t.equal(readFileSync(file, 'utf8'), 'third');
    t.strictSame(readdirSync(folder).sort(), [name, basename(other)].sort());
  }
});

t.test('durable write: a name is shortened only if its ending does not fit', async (t) => {
  const path = `/folder/${'x'.repeat(249)}`;
  t.equal(withEnding(path, '.block'), `${path}.block`);
  t.match(withEnding(path, '.anchor'), /^\/folder\/x{40}~[\da-f]{32}\.anchor$/);
});
