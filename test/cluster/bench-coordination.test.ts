import { existsSync, readdirSync } from 'node:fs';
import t from 'tap';
import { verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const zooKeeper = '/usr/share/zookeeper/bin/zkServer.sh';
const skipReason = (): string | false => !existsSync(zooKeeper) && 'ZooKeeper is not installed';
const shortRun = ['--warmup', '0', '--duration', '0.2', '--rounds', '1', '--json'];

const load = {
  perSecond: Number,
  cpuMicros: Number,
  loadCpuMicros: Number,
  p50Ms: Number,
  p99Ms: Number,
};
const round = {
  readsPipelined: load,
  reads: load,
  writesPipelined: load,
  writes: load,
  loneWrite: { p50Ms: Number, p99Ms: Number },
  handOver: { p50Ms: Number, maxMs: Number },
};
const tree = { createdPerSecond: Number, residentMiB: Number, totalResidentMiB: Number };

t.test('bench coordination: measures a gateway, and ZooKeeper if it is installed', async (t) => {
  const tempFolder = await makeTempFolder(t);
  const comparison = skipReason() ? [] : ['--compare-zookeeper', zooKeeper];
  const options = ['--nodes', '1200', '--fault-model', 'crash', ...comparison, ...shortRun];
  const args = ['bench', 'coordination', ...options];
  const { code, stdout, stderr } = await verbatim(args, { TMPDIR: tempFolder });
  t.equal(code, 0, stderr);
  const { results, ...report } = JSON.parse(stdout);
  t.match(report, { dataBytes: 100, warmupSeconds: 0, seconds: 0.2, rounds: 1, nodes: 1200 });
  t.equal(report.writers, 'listed');
  t.equal(results.length, skipReason() ? 1 : 2);
  for (const result of results) t.match(result, { ...round, tree, rounds: [round] });
  t.match(results[0], {
    service: 'verbatim',
    loneWrite: { orderingP50Ms: Number, fastestOrdererP50Ms: Number, addedP50Ms: Number },
    tree: { secondGateway: { readySeconds: Number, residentMiB: Number, hasSnapshot: false } },
  });
  if (!skipReason()) t.match(results[1].service, /^ZooKeeper \d/);
  t.strictSame(readdirSync(tempFolder), []);
});

t.test(
  'bench coordination: --writes measures only the clients that wait for a write',
  async (t) => {
    const options = ['--writes', '--fault-model', 'crash', ...shortRun];
    const environment = { TMPDIR: await makeTempFolder(t) };
    const { code, stdout, stderr } = await verbatim(
      ['bench', 'coordination', '--writers', 'anyone', '--size', '1024', ...options],
      environment,
    );
    t.equal(code, 0, stderr);
    t.match(JSON.parse(stdout), { writers: 'anyone', dataBytes: 1024 });
    const [result] = JSON.parse(stdout).results;
    t.match(result, { writes: load, loneWrite: round.loneWrite, rounds: [{ writes: load }] });
    t.strictSame(Object.keys(result), ['service', 'writes', 'loneWrite', 'rounds']);
  },
);
