import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { release } from 'node:os';
import t from 'tap';
import { attempt } from '../../base/attempt.ts';

const module = new URL('../../orderer/runtime/memory-layout.js', import.meta.url).href;

/** Runs the program in a new process, after the shell's command, and returns the JSON that it prints. */
function run(program: string, command = 'true') {
  const source = `
    import { readFileSync } from 'node:fs';
    import { arrangeMemory, keepHeapTogether, makeHugePages } from ${JSON.stringify(module)};
    const read = (file) => readFileSync('/proc/self/' + file, 'utf8');
    const kibOf = (name) => Number.parseInt(read('status').split(name + ':')[1]);
    const print = (value) => console.log(JSON.stringify(value));
    ${program}`;
  const node = [process.execPath, '--input-type=module', '-e', source];
  const { stdout, stderr, status } = spawnSync(
    'sh',
    ['-c', `${command}; exec "$@"`, 'sh', ...node],
    {
      timeout: 60_000,
    },
  );
  if (status !== 0) throw new Error(`the program ended with ${status}: ${stderr}`);
  return JSON.parse(`${stdout}`);
}

function skipReason(need: 'x86-64' | 'huge pages'): string | false {
  if (process.arch !== 'x64') return 'the sizes in this test are those of x86-64';
  if (need === 'x86-64') return false;
  const policy = attempt(() => readFileSync('/sys/kernel/mm/transparent_hugepage/enabled', 'utf8'));
  const isOld = release().localeCompare('6.1', 'en', { numeric: true }) < 0;
  const isOff = policy === undefined || policy.includes('[never]');
  return (isOld || isOff) && 'this kernel makes no huge pages on request';
}

const onX64 = { skip: skipReason('x86-64') };

t.test('memory layout: a growing heap stays in few mappings', onX64, async (t) => {
  const grow = `
    const count = () => read('maps').split('\\n').length;
    const before = count();
    globalThis.kept = Array.from({ length: 20_000 }, () => new Array(500).fill(0));
    print(count() - before);`;
  const [scattered, together] = [run(grow), run(`arrangeMemory(); ${grow}`)];
  t.ok(scattered > 250, `V8 by itself needs ${scattered} mappings for 80 MB`);
  t.ok(together < scattered / 3, `${together} are left, and the process ends by itself`);
});

t.test('memory layout: threads, child processes and large buffers still get memory', async (t) => {
  const results = run(`
    import { execSync } from 'node:child_process';
    import { once } from 'node:events';
    import { Worker } from 'node:worker_threads';
    keepHeapTogether();
    const [code] = await once(new Worker('process.exit(7)', { eval: true, execArgv: [] }), 'exit');
    const memories = Array.from({ length: 200 }, () => new WebAssembly.Memory({ initial: 1 }));
    print([code, String(execSync('printf child')), memories.length, Buffer.alloc(2 ** 28).length]);`);
  t.strictSame(results, [7, 'child', 200, 2 ** 28]);
});

t.test('memory layout: nothing is reserved if the address space is limited', async (t) => {
  const program = `
    const before = kibOf('VmSize');
    print([keepHeapTogether(), kibOf('VmSize') - before < 2 ** 20]);`;
  t.strictSame(run(program, `ulimit -v ${2 ** 30}`), [false, true]);
});

t.test(
  'memory layout: dense memory becomes huge pages with its content, and sparse memory stays small',
  { skip: skipReason('huge pages') },
  async (t) => {
    const { count, grownKib, isUnchanged } = run(`
      const dense = Buffer.alloc(64 << 20, 'content');
      const sparse = Buffer.allocUnsafeSlow(256 << 20);
      for (let at = 0; at < sparse.length; at += 1 << 20) sparse[at] = 1;
      const before = kibOf('VmRSS');
      const count = await makeHugePages();
      const grownKib = kibOf('VmRSS') - before;
      const isUnchanged = dense.equals(Buffer.alloc(64 << 20, 'content')) && sparse[0] === 1;
      print({ count, grownKib, isUnchanged });`);
    t.ok(count > 0, `${count} huge pages`);
    t.ok(grownKib < 32 << 10, `the process has grown by ${grownKib} KiB`);
    t.ok(isUnchanged);
  },
);
