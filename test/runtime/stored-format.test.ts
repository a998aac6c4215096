import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { newestFormat, readStoredFormat } from '../../orderer/files/stored-format.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('stored format: a later or unreadable number is refused', async (t) => {
  const folder = await makeTempFolder(t);
  const read = (text: string) => {
    writeFileSync(join(folder, 'format'), text);
    return readStoredFormat(folder);
  };
  t.equal(readStoredFormat(folder), undefined);
  t.equal(read('6\n'), 6);
  t.equal(read(`${newestFormat}\r\n`), newestFormat);
  t.throws(() => read(`${newestFormat + 1}\n`), { name: 'FileError', message: /later version/ });
  t.throws(() => read('six'), { name: 'FileError', message: /contain the number/ });
});
