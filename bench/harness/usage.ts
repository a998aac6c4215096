/** CPU time and memory of processes, from proc(5). */
import { readdirSync, readFileSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { readProcessStat } from '../../cli/machine/processes.ts';

/** Linux reports CPU times in hundredths of a second on every platform of Node. */
const microsPerTick = 10_000;

export const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** User and system time in µs, with a resolution of 10 ms. For one thread: `<pid>/task/<tid>`. */
export function readCpuTime(pid: number | string): { cpuMicros: number; systemMicros: number } {
  const [user = 0, system = 0] = readProcessStat(pid).slice(11, 13).map(Number);
  return { cpuMicros: (user + system) * microsPerTick, systemMicros: system * microsPerTick };
}

/** Returns a function that reads the time since this call, and the CPU time of these processes in it. */
export function startClock(pids: readonly number[]): () => { seconds: number; cpuMicros: number } {
  const readMicros = (): number => sum(pids.map((pid) => readCpuTime(pid).cpuMicros));
  const [startMs, startMicros] = [performance.now(), readMicros()];
  return () => ({
    seconds: (performance.now() - startMs) / 1000,
    cpuMicros: readMicros() - startMicros,
  });
}

/** Returns a function that reads the CPU µs of the busiest thread of these processes since this call. */
export function startThreadClock(pids: readonly number[]): () => number {
  const read = (): [string, number][] =>
    pids
      .flatMap((pid) =>
        (attempt(() => readdirSync(`/proc/${pid}/task`)) ?? []).map((id) => `${pid}/task/${id}`),
      )
      // A thread may end at any time.
      .map((thread) => [thread, attempt(() => readCpuTime(thread).cpuMicros) ?? 0]);
  const atStart = new Map(read());
  return () =>
    Math.max(0, ...read().map(([thread, micros]) => micros - (atStart.get(thread) ?? 0)));
}

/** Resident memory in bytes, including shared segments. */
export function residentBytes(pid: number): number {
  const [, kibibytes] =
    /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kibibytes ?? 0) * 1024;
}
