import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const fuzz = (...words: readonly string[]) =>
  spawnSync(process.execPath, [join(import.meta.dirname, 'main.js'), ...words], {
    encoding: 'utf8',
  });

t.test('parsers: keep their properties, and take steps that are linear in the input', async (t) => {
  const { status, stdout, stderr } = fuzz('--inputs', '40', '--seed', '1');
  t.equal(status, 0, stdout + stderr);
  const files = readdirSync(join(import.meta.dirname, 'targets'));
  for (const file of files.filter((name) => name.endsWith('.js')))
    t.match(stdout, `ok ${file.slice(0, -'.js'.length)}: 40 inputs`);
});

t.test('fuzzer: names a wrong argument', async (t) => {
  t.match(fuzz('yaml'), { status: 2, stderr: /no target "yaml".*Usage/s });
  t.match(fuzz('--seconds', 'x'), { status: 2, stderr: /--seconds .*integer/ });
});
