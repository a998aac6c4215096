import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { conditionsOf } from '../../bench/rest/conditions.ts';
import { measureFailovers } from '../../bench/rest/failover.ts';
import { ordererPids, startBenchNetwork } from '../../bench/rest/network.ts';
import { eventKinds } from '../../bench/rest/timeline/events.ts';
import { serverScript } from '../coordination/installed-zookeeper.ts';
import { verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const shortRun = ['--warmup', '0.1', '--duration', '0.2'];
const projectFolder = join(import.meta.dirname, '../../..');
const etcd = (process.env['PATH'] ?? '')
  .split(':')
  .map((folder) => join(folder, 'etcd'))
  .find(existsSync);

// Starting orderers takes most of the time of these tests, so each has as few as it needs.

/** Runs a benchmark, checks that it has removed its folders, and returns its report. */
async function bench(t: Test, ...args: string[]) {
  const tempFolder = await makeTempFolder(t);
  const { code, stdout, stderr } = await verbatim(['bench', ...args, '--json'], {
    TMPDIR: tempFolder,
  });
  t.equal(code, 0, stderr);
  t.strictSame(readdirSync(tempFolder), []);
  return JSON.parse(stdout);
}

t.test('bench: measures a temporary network and removes it', async (t) => {
  const report = await bench(
    t,
    '--one-in-flight',
    '--warmup',
    '0.1',
    '--duration',
    '5', // the kernel counts a thread's time in steps of 10 ms, and those of the pool work little
    '--profile',
  );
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
});

t.test(
  'bench --compare: measures two builds in turns, and ZooKeeper if it is installed',
  async (t) => {
    const others = [
      { option: '--compare', path: projectFolder, service: projectFolder },
      { option: '--compare-zookeeper', path: serverScript, service: /^ZooKeeper \d/ },
    ].filter(({ path }) => existsSync(path));
    const { results, ...report } = await bench(
      t,
      ...others.flatMap(({ option, path }) => [option, path]),
      ...['--orderers', '1', '--one-in-flight', '--rounds', '1'],
      ...shortRun,
    );
    t.match(report, { mode: 'comparison', rounds: 1, perRequest: 1, durability: 'sync' });
    t.match(results, [{ service: 'verbatim' }, ...others.map(({ service }) => ({ service }))]);
    for (const { service, rounds, transactionsPerSecond, p50Ms, firstSecond } of results) {
      t.match(rounds, [{ cpuMicrosPerTransaction: Number, loadCpuMicrosPerTransaction: Number }]);
      t.ok(transactionsPerSecond > 0 && p50Ms > 0 && firstSecond.p50Ms > 0, service);
    }
  },
);

t.test(
  'bench sweep: variants of the load share a network, in which an orderer is slow',
  async (t) => {
    const plot = join(await makeTempFolder(t), 'sweep.svg');
    const variants = ['--fault', 'slow', '--writers', 'listed', '--beside', 'wait=decided'];
    const sweep = [
      'sweep',
      '--clients',
      '8,1',
      '--rounds',
      '1',
      '--fault-model',
      'crash',
      '--plot',
      plot,
    ];
    const { results, ...report } = await bench(t, ...sweep, ...variants, ...shortRun);
    t.match(report, { mode: 'sweep', fault: 'slow', perRequest: 1, wait: 'certified' });
    const points = [1, 8].map((clients) => ({ clients, p50Ms: Number, restingPercentOfCore: 0 }));
    t.match(results, [
      { service: 'verbatim', points, firstSecond: { p50Ms: Number } },
      { service: 'verbatim wait=decided', points },
    ]);
    t.equal(results[1].firstSecond, undefined);
    t.match(readFileSync(plot, 'utf8'), /^<svg .*>verbatim wait=decided</s);
  },
);

t.test(
  'bench report: prints the tables of the default network, beside etcd if it is installed',
  async (t) => {
    const tempFolder = await makeTempFolder(t);
    const options = [...shortRun, '--rounds', '1', ...(etcd ? ['--compare-etcd', etcd] : [])];
    const args = ['bench', 'report', '--only', 'default', 'start', 'commands', ...options];
    const { code, stdout, stderr } = await verbatim(args, { TMPDIR: tempFolder });
    t.equal(code, 0, stderr);
    t.match(
      stdout,
      /Node \d+.*\n.*4 orderers, writers listed, sync.*\n.*bench report --warmup 0.1/,
    );
    const loadsOf = (service: string): string[] =>
      stdout.match(new RegExp(`^[^\\n]*(?= \\| ${service}( \\| [\\d,.]+){5} \\|$)`, 'gm')) ?? [];
    const warm = [/one client/, /fixed/, /16/, /256/, /anyone/, /lists/];
    t.match(loadsOf('verbatim'), [...warm, /first second/, /\b20\b.*\b2 s/]);
    t.equal(loadsOf('etcd [\\d.]+').length, etcd ? 6 : 0);
    const commands = stdout.match(/^[^|\n]*\|[^|\n]*(?=( \| [\d,.]+){4} \|$)/gm);
    t.match(commands, [/node -e 0/, /--version/, /submit/, /4 orderers/]);
    t.strictSame(readdirSync(tempFolder), []);
  },
);

t.test('bench --kill-primary: restarts an orderer with its settings', async (t) => {
  const conditions = conditionsOf({
    ...{ faultModel: 'crash', writers: 'anyone', durability: 'sync', fastPath: false },
    ...{ pollUs: 1, workers: 0, bindToCore: true },
  });
  const own = await startBenchNetwork(conditions);
  t.teardown(() => own.close());
  const load = { envelopeBytes: 300, perRequest: 1, connections: 1, rate: 20 };
  const run = { ...conditions, ...load, wait: 'certified' } as const;
  const fault = { mode: 'kill-primary', times: 1, warmupSeconds: 0.1 } as const;
  t.match(await measureFailovers(own, run, fault), fault);
  for (const pid of ordererPids(own.network)) {
    const variables = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
    for (const setting of ['TRANSPORT_POLL_US=1', 'WORKERS=0', 'BIND_TO_CORE=true'])
      t.ok(variables.includes(`VERBATIM_${setting}`), setting);
  }
});

t.test('bench timeline: sees every step of a transaction', async (t) => {
  const { steps, criticalPath } = await bench(t, 'timeline', ...shortRun);
  const seen = steps.map(({ step }: { step: string }) => step);
  t.strictSame(
    eventKinds.filter((kind) => !seen.includes(kind)),
    [],
  );
  t.strictSame(
    criticalPath.parts.filter((part: object) => !('micros' in part)),
    [],
  );
  t.type(criticalPath.estimateMicros, 'number');
});

t.test('bench --idle --channels: measures further channels and a restart', async (t) => {
  const report = await bench(t, '--idle', '--orderers', '2', '--channels', '1', ...shortRun);
  t.match(report, { mode: 'idle', idlePercentOfCore: Number, idleChannel: { cpuPercent: Number } });
  t.ok(report.idleChannel.restartSeconds > 0);
});

t.test('bench lanes: each pattern decides batches', async (t) => {
  const options = ['--replicas', '3', '--provider', 'shm', '--duration', '0.1'];
  const { results } = await bench(t, 'lanes', ...options);
  const deciding = results.filter((each: Record<string, number>) => each['a second']! > 0);
  t.match(
    deciding,
    ['ours', 'messages', 'reads', 'passive'].map((lanes) => ({ lanes })),
  );
});

t.test('bench lines: measures registers over both providers', async (t) => {
  const { results } = await bench(t, 'lines', '--duration', '0.1');
  t.match(results, [{ provider: 'shm' }, { provider: 'tcp' }]);
  for (const { roundMicros, neighbourMicros, linesPerSecond } of results)
    t.ok(roundMicros.p50 > 0 && neighbourMicros.hostile.p50 > 0 && linesPerSecond > 0);
});

t.test('bench look-ups: measures reads in a generated chain', async (t) => {
  const report = await bench(t, 'look-ups', '--blocks', '500');
  t.match(report, { blocks: 500, latencyMs: { transaction: {}, absentTransaction: {} } });
  t.ok(report.latencyMs.block.p50 <= report.latencyMs.block.p99);
});

t.test('bench catch-up: an empty orderer copies a generated chain, and votes', async (t) => {
  const report = await bench(t, 'catch-up', '--blocks', '1000');
  t.equal(report.blocks, 1000);
  t.ok(report.fetchedPerSecond > 0 && report.writtenPerSecond > 0 && report.votedAfterSeconds > 0);
});
