import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readStoredFile } from '../../orderer/files/stored-file.ts';

t.test('stored file: an error names the file, the cause and the remedy', async (t) => {
  const folder = t.testdir();
  const path = (name: string): string => join(folder, name);
  writeFileSync(path('empty'), '');
  mkdirSync(path('folder'));
  // The kernel answers a read of address 0 as it does for a bad sector.
  symlinkSync('/proc/self/mem', path('damaged'));
  const causes = {
    absent: 'is missing',
    'empty/file': 'is missing',
    empty: 'is empty',
    folder: 'is a folder',
    damaged: 'disk fails .EIO.',
  };
  for (const [name, cause] of Object.entries(causes)) {
    const message = new RegExp(`${path(name)} .*${cause}.*: copy it again`);
    t.throws(() => readStoredFile(path(name), 'copy it again'), { message, name: 'FileError' });
  }
  t.throws(() => readStoredFile(path('empty')), { message: `${path('empty')} is empty` });
  writeFileSync(path('good'), 'content');
  t.equal(readStoredFile(path('good')).toString(), 'content');
});
