/**
 * Counts the system calls of processes on sockets and files, with `strace`. Those with which threads wait and
 * wake each other are left out: how many there are depends on which thread is faster.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { attempt } from '../../base/attempt.ts';

export type SystemCalls = {
  /** By the name of the call. */
  readonly byName: Record<string, number>;
  readonly durableWrites: number;
};

/** The thread, the name of the call, and its first argument. A descriptor is followed by `<its path>`. */
const linePattern = /^(\d+) +(\w+)\((\d*)([^,)]*)/;
/** Pipes and event descriptors are between threads. The file of commands is that of the probe. */
const ignoredTarget = /^<(pipe:|anon_inode:)|\/command\b|^"?<?\/(proc|sys)\//;
const syncFlag = 0o10000;

function isSynced(thread: string, descriptor: string): boolean {
  const info = attempt(() => readFileSync(`/proc/${thread}/fdinfo/${descriptor}`, 'latin1')) ?? '';
  return (Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? '0', 8) & syncFlag) !== 0;
}

function countLines(lines: readonly string[]): SystemCalls {
  const byName: Record<string, number> = {};
  let durableWrites = 0;
  for (const line of lines) {
    const [, thread = '', name, descriptor = '', target = ''] = linePattern.exec(line) ?? [];
    if (name === undefined || ignoredTarget.test(target) || line.includes('/command.')) continue;
    byName[name] = (byName[name] ?? 0) + 1;
    if (/^f(data)?sync$/.test(name) || (/^pwrite/.test(name) && isSynced(thread, descriptor)))
      durableWrites++;
  }
  return { byName, durableWrites };
}

/**
 * Begins to trace these processes. Returns the function that ends it, or why `strace` cannot trace them: it may
 * be missing, and most systems let only root trace a process that another has started.
 */
export async function traceSystemCalls(
  pids: readonly number[],
  file: string,
): Promise<(() => Promise<SystemCalls>) | string> {
  const options = ['-f', '-y', '-s', '0', '-o', file, '-e', 'signal=none'];
  const calls = ['-e', 'trace=%file,%network,/^(p?(read|write).*|f(data)?sync|close|fstat|ioctl)$'];
  const strace = spawn('strace', [...options, ...calls, '-p', pids.join()], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const closed = once(strace, 'close').catch((error: Error) => error);
  let attachedCount = 0;
  for await (const line of createInterface({ input: strace.stderr })) {
    if (!line.includes(' attached')) {
      strace.kill();
      return line;
    }
    if (++attachedCount === pids.length) break;
  }
  if (attachedCount < pids.length) return `strace has not started: ${await closed}`;
  strace.stderr.resume();
  return async () => {
    strace.kill();
    await closed;
    return countLines(readFileSync(file, 'latin1').split('\n'));
  };
}
