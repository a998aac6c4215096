import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { verbatim } from '../networks/command-line.ts';
import { Writer } from '../support/fake-port.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { startTestApi } from '../support/test-api.ts';

t.test('tail: continues after its stored position, unless the chain has lost that', async (t) => {
  const [{ port, url }, other] = [await startTestApi(t), await startTestApi(t)];
  const home = await makeTempFolder(t);
  const file = join(home, 'position');
  const tail = (api: string, ...flags: string[]) =>
    verbatim(['tail', '--position', file, ...flags], { VERBATIM_HOME: home, VERBATIM_API: api });
  t.match(await tail(url, '-n', '0'), { code: 0, stdout: /^$/ });
  for (const data of 'ab') port.main.extend(new Writer().envelope(data));
  t.match(await tail(url, '-n', '0'), { code: 0, stdout: /^ +1 .*\n +2 .*\n$/ });
  const replaced = { code: 6, stdout: /^$/, stderr: /lacks block 2 .* restored from a backup/ };
  t.match(await tail(other.url), replaced);
  for (const data of 'xyz') other.port.main.extend(new Writer().envelope(data));
  t.match(await tail(other.url, '--follow'), replaced);
  t.equal(readFileSync(file, 'utf8'), `2@${port.main.chain().tip}\n`);
  writeFileSync(file, '2');
  t.match(await tail(url), { code: 3, stderr: /hold a position/ });
});
