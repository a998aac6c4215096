/** The runner counts what has failed, however a file fails, and its lists name files that exist. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import t from 'tap';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { runFiles } from './run-files.ts';
import { allFiles, longFiles, mainJobEntries, projectOf } from './select-files.ts';

/** The body of a file's only test, and the numbers of its passed, failed and skipped assertions. */
const cases = {
  passes: ['t.pass(); t.pass();', [2, 0, 0]],
  fails: ["t.pass(); t.equal(1, 2, 'a # SKIP b');", [1, 1, 0]],
  throws: ["throw new Error('thrown');", [0, 1, 0]],
  isKilled: [
    't.pass(); await new Promise((end) => setTimeout(end, 1)); process.kill(process.pid, 9);',
    [1, 1, 0],
  ],
  skips: ["t.test('inner', { skip: 'no reason' }, () => {});", [0, 0, 1]],
  assertsNothing: ['', [0, 1, 0]],
  hasTeardown: ['t.pass(); t.parent.teardown(() => t.parent.pass());', [2, 0, 0]],
  failsAtExit: ["t.pass(); process.on('exit', () => process.reallyExit(3));", [1, 1, 0]],
  'simulation/throwsLater': [
    "t.pass(); await new Promise(() => setImmediate(() => { throw new Error('thrown'); }));",
    [1, 2, 0],
  ],
  setsVariable: ["t.ok(process.env.LEFT_BEHIND = '1');", [1, 0, 0]],
  seesNoVariable: ['t.notOk(process.env.LEFT_BEHIND);', [1, 0, 0]],
} as const;

t.test('runner: gives each file of a shared process its own result', async (t) => {
  t.capture(console, 'log');
  const folder = await makeTempFolder(t);
  for (const name of ['temp', 'simulation']) mkdirSync(join(folder, name));
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  const run = async (...names: (keyof typeof cases)[]) => {
    for (const name of names) {
      const code = `import t from 'tap'; t.test('${name}', async (t) => { ${cases[name][0]} });`;
      writeFileSync(join(folder, `${name}.test.js`), code);
    }
    const files = names.map((name) => relative(join(root, 'out/test'), join(folder, name)));
    t.strictSame(
      (await runFiles(files, join(folder, 'temp'))).map((each) => [
        each.passed,
        each.failures.length,
        each.skipReasons.length,
      ]),
      names.map((name) => cases[name][1]),
    );
  };
  await run('fails', 'throws', 'passes', 'isKilled', 'skips', 'assertsNothing');
  await run('hasTeardown', 'setsVariable', 'seesNoVariable', 'failsAtExit');
  await run('simulation/throwsLater');
});

t.test('runner: each test file has a project, and each listed file exists', async (t) => {
  t.strictSame(
    allFiles.filter((file) => projectOf(file) === undefined),
    [],
  );
  const exists = (entry: string) =>
    allFiles.some((file) => (entry.endsWith('/') ? file.startsWith(entry) : file === entry));
  t.strictSame(
    [...longFiles, ...mainJobEntries].filter((entry) => !exists(entry)),
    [],
  );
});
