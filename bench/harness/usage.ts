/** CPU time and memory of processes, from proc(5), and a description of the machine. */
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { readProcessStat } from '../../cli/machine/processes.ts';

/** Linux reports CPU times in hundredths of a second on every platform of Node. */
const microsPerTick = 10_000;

/** User and system time of all threads in µs, including ended ones. Resolution: 10 ms. */
export function cpuMicros(pid: number): number {
  const { userMicros, systemMicros } = readCpuTime(pid);
  return userMicros + systemMicros;
}

function readCpuTime(pid: number | string): { userMicros: number; systemMicros: number } {
  const fields = readProcessStat(pid);
  const [userMicros = 0, systemMicros = 0] = fields
    .slice(11, 13)
    .map((ticks) => Number(ticks) * microsPerTick);
  return { userMicros, systemMicros };
}

export type ThreadUsage = {
  readonly name: string;
  /** Including `systemMicros`. */
  readonly cpuMicros: number;
  readonly systemMicros: number;
};

/** CPU time of each thread of a process, by thread ID. */
export function readThreads(pid: number): Map<number, ThreadUsage> {
  const threads = new Map<number, ThreadUsage>();
  for (const tid of readdirSync(`/proc/${pid}/task`)) {
    try {
      const { userMicros, systemMicros } = readCpuTime(`${pid}/task/${tid}`);
      const name = readFileSync(`/proc/${pid}/task/${tid}/comm`, 'utf8').trim();
      threads.set(Number(tid), { name, cpuMicros: userMicros + systemMicros, systemMicros });
    } catch {
      // The thread has ended.
    }
  }
  return threads;
}

export const totalCpuMicros = (pids: readonly number[]): number =>
  pids.reduce((sum, pid) => sum + cpuMicros(pid), 0);

/** Resident memory in bytes, including shared segments. */
export function residentBytes(pid: number): number {
  const [, kibibytes] =
    /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kibibytes ?? 0) * 1024;
}

export function describeMachine(): string {
  const model = cpus()[0]?.model.trim() || process.arch;
  return `${model}, ${availableParallelism()} cores, Node ${process.versions.node}`;
}
