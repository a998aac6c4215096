/**
 * What this process may use of its machine. It reads the control groups itself, in both versions, because Node 20
 * ignores a quota of CPU time, and no version counts the limit on memory of an enclosing group. `budget.ts`
 * divides the result.
 */
import { readFileSync, statfsSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../attempt.ts';

/** A limit that the system does not show is infinite. */
export type Machine = {
  /** The cores that the process may run on, or its quota of CPU time in whole cores if that is less. At least 1. */
  readonly cores: number;
  readonly memoryBytes: number;
  /** Memory that can be locked, or pinned by a NIC. */
  readonly lockableBytes: number;
  readonly descriptors: number;
};

/** Returns an empty text if the file cannot be read. */
type ReadFile = (path: string) => string;

const readSystemFile: ReadFile = (path) => attempt(() => readFileSync(path, 'utf8')) ?? '';

/** Bit of CAP_IPC_LOCK: processes with this capability can lock any amount of memory. */
const ipcLockBit = 14n;

/** Read when a thread starts, because the system reports only one core to a thread that is bound to it. */
export const machine: Machine = readMachine();

export function readMachine(
  read = readSystemFile,
  whole = { cores: availableParallelism(), memoryBytes: totalmem() },
): Machine {
  const quotas = findGroups(read, 'cpu').map((group) => readCoreQuota(read, group));
  const memoryLimits = findGroups(read, 'memory').map((group) => readMemoryLimit(read, group));
  const limits = read('/proc/self/limits');
  const limitOf = (name: string): number =>
    Number(new RegExp(`^Max ${name} +(\\d+)`, 'm').exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
  const capabilities = BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(read('/proc/self/status'))?.[1] ?? 0}`);
  const mayLockAll = ((capabilities >> ipcLockBit) & 1n) === 1n;
  return {
    cores: Math.max(1, Math.floor(Math.min(whole.cores, ...quotas))),
    memoryBytes: Math.min(whole.memoryBytes, ...memoryLimits),
    lockableBytes: mayLockAll ? Number.POSITIVE_INFINITY : limitOf('locked memory'),
    descriptors: limitOf('open files'),
  };
}

/** The folders of the process's control group and of those around it, as far as they are mounted. */
function findGroups(read: ReadFile, controller: 'cpu' | 'memory'): string[] {
  const hasController = (list = ''): boolean => list.split(',').includes(controller);
  const memberships = [...read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(.*)$/gm)];
  // A controller belongs to version 2, whose line names none, unless a line of version 1 names it.
  const ofVersion1 = memberships.find(([, controllers]) => hasController(controllers));
  const group = (ofVersion1 ?? memberships.find(([, controllers]) => controllers === ''))?.[2];
  if (group === undefined) return [];
  const mounts = read('/proc/self/mountinfo').matchAll(
    /^(?:\S+ ){3}(\S+) (\S+) .* - (cgroup2?) \S* (\S+)$/gm,
  );
  return [...mounts]
    .filter(([, , , type, options]) => (ofVersion1 ? hasController(options) : type === 'cgroup2'))
    .flatMap(([, root, point]) => listFolders(unescapePath(point!), unescapePath(root!), group));
}

/** From the mount `point`, which shows the group `root`, down to `group` if that lies below it. */
function listFolders(point: string, root: string, group: string): string[] {
  const namesOf = (path: string): string[] => path.split('/').filter((name) => name !== '');
  const [above, all] = [namesOf(root), namesOf(group)];
  const below = all.slice(above.length);
  if (above.some((name, index) => name !== all[index]) || below.includes('..')) return [point];
  return [point, ...below.map((_, index) => join(point, ...below.slice(0, index + 1)))];
}

/** `mountinfo` has spaces and backslashes as octal numbers. */
function unescapePath(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
}

function readCoreQuota(read: ReadFile, group: string): number {
  const [quota = '', period = ''] = read(join(group, 'cpu.max')).split(' ');
  const quotaUs = parseLimit(quota || read(join(group, 'cpu.cfs_quota_us')));
  const periodUs = Number(period || read(join(group, 'cpu.cfs_period_us')));
  return periodUs > 0 ? quotaUs / periodUs : Number.POSITIVE_INFINITY;
}

function readMemoryLimit(read: ReadFile, group: string): number {
  const files = ['memory.max', 'memory.high', 'memory.limit_in_bytes'];
  // Version 1 also tells the limit of the enclosing groups that a container does not see.
  const enclosing = /^hierarchical_memory_limit (\d+)/m.exec(read(join(group, 'memory.stat')));
  const texts = [...files.map((file) => read(join(group, file))), enclosing?.[1] ?? ''];
  return Math.min(...texts.map(parseLimit));
}

/** No limit is written as `max` or -1. */
function parseLimit(text: string): number {
  return Number(text) > 0 ? Number(text) : Number.POSITIVE_INFINITY;
}

/** Undefined if the disk fails. */
export function readDiskSpace(folder: string) {
  const disk = attempt(() => statfsSync(folder));
  return disk && { freeBytes: disk.bavail * disk.bsize, totalBytes: disk.blocks * disk.bsize };
}
