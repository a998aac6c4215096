import { spawnSync } from 'node:child_process';
import t from 'tap';

t.test('early optimisation: sets only known flags, and only on Node 20 and 22 to 24', async (t) => {
  const module = new URL('../../orderer/runtime/optimise-early.js', import.meta.url).href;
  // The tag is a hash of V8's flags.
  const program = `
    import { cachedDataVersionTag as tag } from 'node:v8';
    import { optimiseEarly, prepareEarlyOptimisation } from ${JSON.stringify(module)};
    const tags = [tag()];
    for (const step of [prepareEarlyOptimisation, optimiseEarly]) tags.push((step(), tag()));
    console.log(new Set(tags).size);`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program]);
  t.equal(`${stderr}`, '');
  const laterCount = /^2[2-4]\./.test(process.versions.node) ? 2 : 1;
  t.equal(Number(stdout), process.versions.node.startsWith('20.') ? 3 : laterCount);
});

t.test('early optimisation: the flags can change during a compilation', async (t) => {
  const module = new URL('../../orderer/runtime/optimise-early.js', import.meta.url).href;
  // Each copy of the module optimises once, as that of each thread does.
  const program = `
    const copies = [];
    while (copies.length < 1500) copies.push(await import(${JSON.stringify(module)} + '?' + copies.length));
    copies[0].prepareEarlyOptimisation();
    const callee = 'function g(x) {' + 'x = (x * 3 + 1) % 1000;'.repeat(8) + 'return x }';
    while (copies.length > 0) {
      const caller = new Function(callee + 'return (x) => ' + 'g(x) + '.repeat(6) + copies.length)();
      for (let change = 0; change < 10; change++) {
        copies.pop().optimiseEarly(change % 2 === 0 ? 'small-blocks' : 'large-blocks');
        for (let call = 0; call < 300; call++) caller(call);
      }
    }`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program]);
  t.equal(`${stderr}`, '');
  t.equal(status, 0);
});
