import { spawn } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { verbatim } from '../support/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const program = join(import.meta.dirname, '../../deploy/cli.js');
const projectFolder = join(import.meta.dirname, '../../..');

t.test('bench: measures a temporary network and removes it', async (t) => {
  const tempFolder = await makeTempFolder(t);
  const args = [
    'bench',
    '--one-in-flight',
    '--warmup',
    '1',
    '--duration',
    '2',
    '--profile',
    '--json',
  ];
  const bench = spawn(process.execPath, [program, ...args], {
    env: { ...process.env, TMPDIR: tempFolder },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const report = JSON.parse(await text(bench.stdout));
  const numbers = [
    'transactionsPerSecond',
    'cpuMicrosPerTransaction',
    'loadCpuMicrosPerTransaction',
    'rssMiB',
    'floorMicrosPerTransaction',
  ];
  for (const name of numbers) t.type(report[name], 'number', name);
  t.ok(report.transactions > 0);
  t.ok(report.latencyMs.p50 > 0 && report.latencyMs.p50 <= report.latencyMs.p99);
  t.match(report, { mode: 'one-in-flight', durability: 'sync', provider: 'shm' });
  const { stages, kernel } = report.profile;
  for (const stage of ['HTTP and REST', 'consensus', 'blocks', "files (Node's thread pool)"])
    t.ok(stages[stage] > 0, stage);
  const sum = Object.values<number>(stages).reduce((a, b) => a + b, 0);
  t.ok(sum > kernel && sum < 1.1 * report.cpuMicrosPerTransaction, `sum of all stages: ${sum}`);
  t.strictSame(readdirSync(tempFolder), []);
});

t.test('bench --compare: measures two builds in turns and removes their networks', async (t) => {
  const tempFolder = await makeTempFolder(t);
  // Long enough for the load generator to use 10 ms of CPU, the step in which Linux counts it.
  const load = ['--one-in-flight', '--warmup', '1', '--duration', '4', '--rounds', '1', '--json'];
  const args = ['bench', '--compare', projectFolder, ...load];
  const { code, stdout, stderr } = await verbatim(args, { TMPDIR: tempFolder });
  t.equal(code, 0, stderr);
  const { results, ...report } = JSON.parse(stdout);
  t.match(report, { mode: 'comparison', rounds: 1, perRequest: 1, durability: 'sync' });
  t.match(results, [{ service: 'verbatim' }, { service: projectFolder }]);
  for (const { service, rounds, ...figures } of results) {
    t.equal(rounds.length, 1);
    for (const [name, value] of Object.entries(figures))
      t.ok(Number(value) > 0, `${name} ${value}`);
  }
  t.strictSame(readdirSync(tempFolder), []);
});

const etcd = (process.env['PATH'] ?? '')
  .split(':')
  .map((folder) => join(folder, 'etcd'))
  .find((file) => existsSync(file));
const skipReason = (): string | false => etcd === undefined && 'etcd is not installed';

t.test('bench --compare-etcd: measures etcd in turns', { skip: skipReason() }, async (t) => {
  const tempFolder = await makeTempFolder(t);
  const load = [
    '--connections',
    '4',
    '--warmup',
    '1',
    '--duration',
    '1',
    '--rounds',
    '1',
    '--json',
  ];
  const { code, stdout, stderr } = await verbatim(['bench', '--compare-etcd', etcd!, ...load], {
    TMPDIR: tempFolder,
  });
  t.equal(code, 0, stderr);
  const { results, ...report } = JSON.parse(stdout);
  t.match(report, { perRequest: 1, connections: 4 });
  t.match(results, [{ service: 'verbatim' }, { service: /^etcd \d/ }]);
  t.ok(results[1].transactionsPerSecond > 0 && results[1].cpuMicrosPerTransaction > 0);
  t.strictSame(readdirSync(tempFolder), []);
});

t.test('bench: wrong options of a comparison start nothing', async (t) => {
  const folder = await makeTempFolder(t);
  for (const [args, message] of [
    [['--compare', '/missing'], /--compare \/missing: there is no such folder/],
    [['--compare', folder], /no built checkout of Verbatim: .*main\.js is missing/],
    [['--compare', process.execPath], /this is no folder. Add --fabric/],
    [['--compare', projectFolder, '--idle'], /'--compare <path>' cannot be used with .*'--idle'/],
    [['--rounds', '2', '--keep'], /--keep needs --fabric/],
    [['--compare-etcd', '/missing/etcd'], /--compare-etcd \/missing\/etcd: there is no such file/],
    [['--compare-etcd', process.execPath], /this is not etcd/],
    [['--compare-etcd', process.execPath, '--size', '20000'], /--size is at most 16000/],
    [['--compare-etcd', process.execPath, '--per-request', '2'], /cannot be used with/],
  ] as const) {
    const { code, stderr } = await verbatim(['bench', ...args], { TMPDIR: folder });
    t.equal(code, 2, args.join(' '));
    t.match(stderr, message);
  }
  t.strictSame(readdirSync(folder), []);
});

t.test('bench look-ups: measures reads in a generated chain', async (t) => {
  const tempFolder = await makeTempFolder(t);
  const args = ['bench', 'look-ups', '--blocks', '3000', '--json'];
  const { code, stdout } = await verbatim(args, { TMPDIR: tempFolder });
  t.equal(code, 0);
  const report = JSON.parse(stdout);
  t.match(report, { blocks: 3000, latencyMs: { transaction: {}, absentTransaction: {} } });
  t.ok(report.latencyMs.block.p50 <= report.latencyMs.block.p99);
  t.strictSame(readdirSync(tempFolder), []);
});

t.test('bench catch-up: an empty orderer copies a generated chain, and votes', async (t) => {
  const tempFolder = await makeTempFolder(t);
  const args = ['bench', 'catch-up', '--blocks', '1000', '--json'];
  const { code, stdout } = await verbatim(args, { TMPDIR: tempFolder });
  t.equal(code, 0);
  const report = JSON.parse(stdout);
  t.equal(report.blocks, 1000);
  t.ok(report.fetchedPerSecond > 0 && report.writtenPerSecond > 0 && report.votedAfterSeconds > 0);
  t.strictSame(readdirSync(tempFolder), []);
});
