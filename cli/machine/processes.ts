/**
 * Pid files and locks, for processes that outlive the command that started them. A pid file also
 * holds the start time of the process, so that another process with a reused pid is not mistaken
 * for it.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt, succeeds } from '../../base/attempt.ts';

/**
 * Returns the fields of `/proc/<pid>/stat` after the process name, which is in parentheses and may
 * contain any characters (proc(5)). `pid`: also `<pid>/task/<tid>`, for a thread.
 */
export function readProcessStat(pid: number | string): string[] {
  const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return text.replace(/^.*\) /s, '').split(' ');
}

/** Start time of a process in clock ticks since boot; undefined if it has exited. */
function readStartTime(pid: number): string | undefined {
  const fields = attempt(() => readProcessStat(pid)) ?? [];
  const [state, threads, startTime] = [fields[0], Number(fields[17]), fields[19]];
  // The main thread of a killed process is a zombie while other threads still hold its ports and
  // files.
  return state === 'Z' && threads <= 1 ? undefined : startTime;
}

/** Writes the pid and the start time of a process to a file. */
export function writePidFile(file: string, pid: number): void {
  writeFileSync(`${file}.new`, `${pid} ${readStartTime(pid) ?? 'gone'}\n`);
  renameSync(`${file}.new`, file);
}

/** Returns the pid in the file if that process is still running. */
export function findRunningPid(file: string): number | undefined {
  const text = attempt(() => readFileSync(file, 'utf8')) ?? '';
  const [pid, startTime] = text.trim().split(' ');
  return startTime !== undefined && readStartTime(Number(pid)) === startTime
    ? Number(pid)
    : undefined;
}

/**
 * Ends the process with the signal, and after `gracePeriodMs` with SIGKILL. Returns true if it had to
 * be killed.
 */
export async function stopProcess(
  file: string,
  gracePeriodMs: number,
  signal: NodeJS.Signals = 'SIGTERM',
): Promise<boolean> {
  signalProcess(file, signal);
  const deadline = performance.now() + gracePeriodMs;
  while (findRunningPid(file) !== undefined && performance.now() < deadline) await sleep(20);
  const wasKilled = signalProcess(file, 'SIGKILL');
  while (findRunningPid(file) !== undefined) await sleep(20);
  // The removal fails on a read-only disk. That is harmless: with its start time, the file matches no later process.
  attempt(() => rmSync(file, { force: true }));
  return wasKilled;
}

/** Returns false if the process is not running. */
export function signalProcess(file: string, signal: NodeJS.Signals): boolean {
  const pid = findRunningPid(file);
  return pid !== undefined && signalPid(pid, signal);
}

/** Returns false if the process has exited. */
export function signalPid(pid: number, signal: NodeJS.Signals): boolean {
  return succeeds(() => process.kill(pid, signal));
}

/** Aborts at the first signal that ends a command. Its reason is the name of the signal. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(name, () => controller.abort(name));
  return controller.signal;
}

/**
 * Returns the Node processes that have `home` in their arguments or in their settings. For folders with a random, unique
 * name.
 */
export function findNodeProcesses(home: string): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((pid) => {
      const commandLine = attempt(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8'));
      const [program, ...args] = commandLine?.split('\0') ?? []; // It may have exited.
      if (program !== process.execPath) return false;
      // A Fabric orderer has its folder only in its variables.
      const variables = attempt(() => readFileSync(`/proc/${pid}/environ`, 'utf8')) ?? '';
      return [...args, ...(variables.match(/\bORDERER_[^\0]*/g) ?? [])].some((word) =>
        word.includes(home),
      );
    })
    .map(Number);
}

/**
 * Acquires a named lock and returns the function that releases it, or undefined if another process
 * holds it. The lock is an abstract Unix socket, which the kernel removes when the process ends.
 */
export function acquireLock(name: string): Promise<(() => void) | undefined> {
  const socketName = `verbatim-${createHash('sha256').update(name).digest('hex').slice(0, 32)}`;
  const server = createServer();
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(undefined) : reject(error),
    );
    server.listen(`\0${socketName}`, () => {
      server.unref();
      resolve(() => server.close());
    });
  });
}

/** Runs `work` while holding the lock `name`. Waits until the lock is free. */
export async function withLock<T>(name: string, work: () => Promise<T>): Promise<T> {
  let release = await acquireLock(name);
  while (!release) {
    await sleep(50);
    release = await acquireLock(name);
  }
  try {
    return await work();
  } finally {
    release();
  }
}
