import { spawnSync } from 'node:child_process';
import t from 'tap';
import { productFolders, sources } from '../support/sources.ts';

t.test('runtime flags: this version of Node knows all that are set', async (t) => {
  const module = new URL('../../orderer/runtime/v8-flags.js', import.meta.url).href;
  // The tag is a hash of V8's flags.
  const program = `
    import { cachedDataVersionTag } from 'node:v8';
    import { setV8Flags } from ${JSON.stringify(module)};
    const before = cachedDataVersionTag();
    setV8Flags();
    console.log(cachedDataVersionTag() === before ? 'unchanged' : 'changed');`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program]);
  t.equal(`${stderr}`, '');
  t.equal(`${stdout}`, 'changed\n');
});

t.test('runtime flags: one file sets them, and only at the start of a process', async (t) => {
  const filesWith = (call: string) =>
    sources(productFolders)
      .filter(({ text }) => text.includes(call))
      .map(({ path }) => path)
      .sort();
  t.strictSame(filesWith('setFlagsFromString'), ['orderer/runtime/v8-flags.ts']);
  // The core's tests also run in a checkout without the command line.
  const gateway = sources(['cli']).length > 0 ? ['cli/coordination/gateway-commands.ts'] : [];
  t.strictSame(filesWith('setV8Flags();'), [...gateway, 'orderer/host/process.ts']);
});
