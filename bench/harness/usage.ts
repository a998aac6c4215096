/** CPU time, memory and cores of processes, from proc(5). */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { readProcessStat } from '../../cli/machine/processes.ts';

/** Linux reports CPU times in hundredths of a second on every platform of Node. */
const microsPerTick = 10_000;

export const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** User and system time in µs, with a resolution of 10 ms. For one thread: `<pid>/task/<tid>`. */
export function readCpuTime(pid: number | string) {
  const [user = 0, system = 0] = readProcessStat(pid).slice(11, 13).map(Number);
  return { cpuMicros: (user + system) * microsPerTick, systemMicros: system * microsPerTick };
}

/** Returns a function that reads the time since this call, and the CPU time of these processes in it. */
export function startClock(pids: readonly number[] = []) {
  const readMicros = (): number => sum(pids.map((pid) => readCpuTime(pid).cpuMicros));
  const [startMs, startMicros] = [performance.now(), readMicros()];
  return () => ({
    seconds: (performance.now() - startMs) / 1000,
    cpuMicros: readMicros() - startMicros,
  });
}

/** The threads of these processes, with their CPU times. A thread may end at any time. */
const readThreads = (pids: readonly number[]) =>
  pids.flatMap((pid) =>
    (attempt(() => readdirSync(`/proc/${pid}/task`)) ?? []).flatMap(
      (tid) =>
        attempt(() => ({
          tid: Number(tid),
          name: readFileSync(`/proc/${pid}/task/${tid}/comm`, 'utf8'),
          ...readCpuTime(`${pid}/task/${tid}`),
        })) ?? [],
    ),
  );

/** Returns a function that reads the CPU time of each thread of these processes since this call. */
export function startThreadClocks(pids: readonly number[]) {
  const atStart = new Map(readThreads(pids).map((thread) => [thread.tid, thread]));
  return () =>
    readThreads(pids).map((thread) => {
      const { cpuMicros = 0, systemMicros = 0 } = atStart.get(thread.tid) ?? {};
      thread.cpuMicros -= cpuMicros;
      thread.systemMicros -= systemMicros;
      return thread;
    });
}

/** Resident memory in bytes, including shared segments. */
export function residentBytes(pid: number): number {
  const [, kibibytes] =
    /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kibibytes ?? 0) * 1024;
}

/** Confines these processes to the first core that this one may use. Later threads inherit that. */
export function confineToOneCore(pids: readonly number[]): void {
  const core = /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))![1]!;
  for (const pid of pids)
    execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', core, `${pid}`]);
}
