import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { explainStartError } from '../../orderer/files/start-error.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('start error: names the file, the cause and the remedy', async (t) => {
  const home = await makeTempFolder(t);
  const boot = join(home, 'boot');
  writeFileSync(boot, '');
  chmodSync(boot, 0o400);
  const system = (code: string, path: string) => Object.assign(new Error(code), { code, path });
  const explain = (cause: Error) => explainStartError(new Error('not opened', { cause }), home);
  for (const [error, message] of [
    [system('EACCES', boot), /may not use .*boot, whose mode is 400: run `chmod/],
    [new Error(`IO error: ${boot}: Permission denied`), /may not use .*boot,/],
    [system('EACCES', join(home, 'boot.new')), `may not use ${home},`],
    [system('EROFS', boot), /read-only/],
    [system('ENOTDIR', join(boot, 'a')), /boot is a file/],
  ] as const) {
    t.match(explain(error), { name: 'FileError', message });
  }
  t.capture(process as { geteuid(): number }, 'geteuid', () => 70_001);
  t.match(explain(system('EACCES', boot)), { message: /which belongs to .*`chown -R 70001 / });
  t.match(explain(system('EIO', boot)), { name: 'Error', message: 'not opened' });
});
