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
