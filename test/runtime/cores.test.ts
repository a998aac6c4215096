import { execFileSync } from 'node:child_process';
import t from 'tap';
import { chooseCore } from '../../orderer/runtime/cores.ts';
import { allowedCores } from '../support/allowed-cores.ts';
import { sources } from '../support/sources.ts';

const coresOf = (ids: readonly number[], cores: number) =>
  ids.map((id) => chooseCore(id, ids, cores) ?? '-').join('');

t.test('cores: orderers are bound only if they outnumber the cores', async (t) => {
  t.equal(coresOf([1, 2, 3, 4], 2), '0101');
  t.equal(coresOf([1, 3, 5, 9], 2), '0101', 'ids have gaps after replacements');
  t.equal(coresOf([1, 2, 3, 4, 5, 6], 3), '012012');
  t.equal(coresOf([1, 2, 3], 2), '010');
  for (const cores of [0, 1, 4, 8]) t.equal(coresOf([1, 2, 3, 4], cores), '----');
  t.equal(chooseCore(1, [], 2), undefined);
});

const cores = allowedCores('self');
const skipReason = () => cores.length < 2 && 'this machine has one core';
const needsTwoCores = { skip: skipReason() };
const moduleOf = (path: string) => JSON.stringify(new URL(`../../${path}.js`, import.meta.url));

t.test(
  "cores: the journal's thread shares the core, and no other does",
  needsTwoCores,
  async (t) => {
    const program = `
    import { readdirSync } from 'node:fs';
    import { sharedUrgentWrites } from ${moduleOf('base/io/urgent-writes')};
    import { bindToCore, withAllCores } from ${moduleOf('orderer/runtime/cores')};
    import { VerifierThread } from ${moduleOf('orderer/verification/verifier-thread')};
    import { allowedCores } from ${moduleOf('test/support/allowed-cores')};
    const threads = () => readdirSync('/proc/self/task');
    function newThreads(start) {
      const before = threads();
      start();
      return threads().filter((id) => !before.includes(id));
    }
    const coresOfNewThreads = (start) => newThreads(start).map(allowedCores);
    const journalThreads = newThreads(sharedUrgentWrites);
    const index = bindToCore(1, [...Array(${2 * cores.length}).keys()]);
    const idle = new URL('data:text/javascript,setInterval(() => {}, 1000)');
    const verifier = coresOfNewThreads(() => new VerifierThread(idle, 1000));
    try {
      withAllCores(() => { throw new Error('no thread to spare'); });
    } catch {}
    const journal = journalThreads.map(allowedCores);
    console.log(JSON.stringify({ index, main: allowedCores('self'), journal, verifier }));`;
    const file = `${t.testdir({ 'program.mjs': program })}/program.mjs`;
    t.strictSame(JSON.parse(execFileSync(process.execPath, [file], { encoding: 'utf8' })), {
      index: 1,
      main: [cores[1]],
      journal: [[cores[1]]],
      verifier: [cores],
    });
  },
);

t.test('cores: no code of an orderer starts a worker as a bound thread', async (t) => {
  const unaware = /(?<!withAllCores\(\s*\(\) =>\s*)new Worker\(/;
  const found = sources(['orderer', 'api', 'ledger', 'base']).filter(({ text }) =>
    unaware.test(text),
  );
  t.strictSame(
    found.map(({ path }) => path),
    [],
  );
});
