/** Runs the program of a client, and talks to it line by line. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Test } from 'tap';

/** The compiler does not copy programs in other languages. */
export const driverFile = (name: string): string =>
  join(import.meta.dirname, '../../../../test/coordination/clients', name);

export type Program = {
  send(line: string): void;
  /** The next lines of its output, up to one that matches. Rejects if it ends before that. */
  readUntil(pattern: RegExp): Promise<string[]>;
};

/** It is killed after the test. `errors`: whether its error output is among the lines. */
export function startProgram(
  t: Test,
  command: readonly string[],
  errors: 'apart' | 'among' = 'apart',
): Program {
  const script = errors === 'among' ? 'exec "$@" 2>&1' : 'exec "$@"';
  // A group of its own, because zkCli.sh does not replace itself with the JVM.
  const child = spawn('sh', ['-c', script, 'sh', ...command], { detached: true });
  t.teardown(() => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, 'SIGKILL');
  });
  let errorOutput = '';
  child.stderr.on('data', (chunk) => {
    errorOutput += chunk;
  });
  child.stdin.on('error', () => {});
  const output = createInterface(child.stdout)[Symbol.asyncIterator]();
  const readUntil = async (pattern: RegExp): Promise<string[]> => {
    const lines: string[] = [];
    while (lines.length === 0 || !pattern.test(lines.at(-1)!)) {
      const { done, value } = await output.next();
      if (done) throw new Error(`no line matches ${pattern}:\n${lines.join('\n')}\n${errorOutput}`);
      lines.push(value);
    }
    return lines;
  };
  return { send: (line) => void child.stdin.write(`${line}\n`), readUntil };
}
