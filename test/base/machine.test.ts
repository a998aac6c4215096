import t from 'tap';
import { divideMachine } from '../../base/limits/budget.ts';
import { readMachine } from '../../base/limits/machine.ts';
import { sources } from '../support/sources.ts';

const [mebibyte, gibibyte] = [2 ** 20, 2 ** 30];
const whole = { cores: 64, memoryBytes: 256 * gibibyte };

const machineOf = (files: Record<string, string | number>) =>
  readMachine((path) => (path in files ? `${files[path]}\n` : ''), whole);

const version2 = (group: string, root = '/', point = '/sys/fs/cgroup') => ({
  '/proc/self/cgroup': `0::${group}`,
  '/proc/self/mountinfo': `22 1 8:1 / / rw - ext4 /dev/sda1 rw
30 22 0:26 ${root} ${point} rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate`,
});

/** Beside an empty hierarchy of version 2, as systemd mounts them. */
const version1 = (group: string, root: string) => ({
  '/proc/self/cgroup': `5:cpuset:/\n4:memory:${group}\n3:cpu,cpuacct:${group}\n0::/`,
  '/proc/self/mountinfo': `31 22 0:27 / /cg/unified rw - cgroup2 cgroup2 rw
32 22 0:28 / /cg/cpuset rw - cgroup cgroup rw,cpuset
33 22 0:29 ${root} /cg/cpu,cpuacct ro master:9 - cgroup cgroup rw,cpu,cpuacct
34 22 0:30 ${root} /cg/memory ro - cgroup cgroup rw,memory`,
});

t.test('machine: without control groups or limits, the process has all of it', async (t) => {
  const unlimited = { ...whole, lockableBytes: Infinity, descriptors: Infinity };
  t.strictSame(machineOf({}), unlimited);
  const ofVersion2 = { '/sys/fs/cgroup/cpu.max': 'max 100000', '/sys/fs/cgroup/memory.max': 'max' };
  t.strictSame(machineOf({ ...version2('/'), ...ofVersion2 }), unlimited);
  const ofVersion1 = {
    '/cg/cpu,cpuacct/cpu.cfs_quota_us': -1,
    '/cg/cpu,cpuacct/cpu.cfs_period_us': 100000,
    '/cg/memory/memory.limit_in_bytes': '9223372036854771712',
  };
  t.strictSame(machineOf({ ...version1('/', '/'), ...ofVersion1 }), unlimited);
});

t.test('machine: a quota counts in whole cores, and as one at least', async (t) => {
  const coresOf = (quota: string) =>
    machineOf({ ...version2('/'), '/sys/fs/cgroup/cpu.max': quota }).cores;
  const quotas = [
    '100000 100000',
    '25000 100000',
    '250000 100000',
    '40000 10000',
    '9000000 100000',
  ];
  t.strictSame(quotas.map(coresOf), [1, 1, 2, 4, 64]);
});

t.test('machine: the lowest limit of the enclosing groups counts', async (t) => {
  const files = {
    ...version2('/system.slice/orderer.service'),
    '/sys/fs/cgroup/system.slice/cpu.max': '300000 100000',
    '/sys/fs/cgroup/system.slice/memory.max': 4 * gibibyte,
    '/sys/fs/cgroup/system.slice/orderer.service/cpu.max': '800000 100000',
    '/sys/fs/cgroup/system.slice/orderer.service/memory.high': gibibyte,
  };
  t.match(machineOf(files), { cores: 3, memoryBytes: gibibyte });
});

t.test('machine: a container of version 1 has its own group at the mount point', async (t) => {
  const files = {
    ...version1('/docker/1f', '/docker/1f'),
    '/cg/cpu,cpuacct/cpu.cfs_quota_us': 200000,
    '/cg/cpu,cpuacct/cpu.cfs_period_us': 100000,
    '/cg/memory/memory.limit_in_bytes': 2 * gibibyte,
  };
  t.match(machineOf(files), { cores: 2, memoryBytes: 2 * gibibyte });
  const stat = `cache 0\nhierarchical_memory_limit ${gibibyte}`;
  t.match(machineOf({ ...files, '/cg/memory/memory.stat': stat }), { memoryBytes: gibibyte });
});

t.test('machine: an unusual mount or group leads to no foreign folder', async (t) => {
  const limits = { '/my groups/memory.max': gibibyte, '/other/memory.max': 1 };
  for (const [group, root] of [
    ['/../other', '/'],
    ['/other', '/own'],
  ])
    t.match(machineOf({ ...version2(group!, root, '/my\\040groups'), ...limits }), {
      memoryBytes: gibibyte,
    });
});

t.test('machine: the limit on locked memory holds only without the capability', async (t) => {
  const limitsOf = (soft: string, capabilities: string) =>
    machineOf({
      '/proc/self/limits': `Max open files  1024  4096  files\nMax locked memory  ${soft}  8388608  bytes`,
      '/proc/self/status': `Name:\tnode\nCapEff:\t${capabilities}`,
    });
  t.match(limitsOf('4096', '0000000000000000'), { lockableBytes: 4096, descriptors: 1024 });
  t.equal(limitsOf('0', '0000000000000000').lockableBytes, 0);
  t.equal(limitsOf('unlimited', '0000000000000000').lockableBytes, Infinity);
  t.equal(limitsOf('0', '000001ffffffffff').lockableBytes, Infinity);
});

t.test('machine: no other code of a server counts cores or memory', async (t) => {
  const counting = /\b(availableParallelism|cpus|totalmem|constrainedMemory)\(/;
  const servers = sources([
    'orderer',
    'fabric',
    'coordination',
    'counter',
    'api',
    'ledger',
    'base',
  ]);
  t.strictSame(
    servers.filter(({ text }) => counting.test(text)).map(({ path }) => path),
    ['base/limits/machine.ts'],
  );
});

const budgetOf = (cores: number, memoryBytes: number, lockableBytes = Infinity) =>
  divideMachine({ cores, memoryBytes, lockableBytes });

t.test('budget: with enough memory, the threads follow the cores', async (t) => {
  const budgets = [1, 2, 7, 8, 12, 64].map((cores) => budgetOf(cores, 16 * gibibyte));
  t.strictSame(
    budgets.map(({ workers }) => workers),
    [0, 0, 0, 2, 3, 4],
  );
  t.strictSame(
    budgets.map(({ channelThreads }) => channelThreads),
    [1, 1, 4, 4, 6, 8],
  );
});

t.test('budget: on many cores, threads take at most a quarter of the memory', async (t) => {
  for (const mebibytes of [512, 1024, 2048, 3000, 4096, 65536]) {
    const { channelThreads, verifierThreads } = budgetOf(256, mebibytes * mebibyte);
    t.ok((channelThreads + verifierThreads) * 40 <= mebibytes / 4, `${mebibytes} MiB`);
  }
  t.match(budgetOf(64, 128 * mebibyte), { workers: 0, channelThreads: 1, verifierThreads: 1 });
});

t.test('budget: buffers and pinned memory follow the memory', async (t) => {
  t.match(budgetOf(64, 2 * gibibyte), {
    clientBufferBytes: 128 * mebibyte,
    ringBytes: 512 * mebibyte,
    pinnedBytes: 512 * mebibyte,
  });
  t.match(budgetOf(64, 256 * gibibyte, 64 * mebibyte), {
    clientBufferBytes: 256 * mebibyte,
    pinnedBytes: 64 * mebibyte,
  });
  t.equal(budgetOf(1, 128 * mebibyte).clientBufferBytes, 64 * mebibyte);
});
