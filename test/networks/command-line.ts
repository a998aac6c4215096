/** Runs the `verbatim` command in a process of its own. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { CommandResult } from '../support/programs.ts';

export const commandLine = join(import.meta.dirname, '../../deploy/cli.js');

/** Resolves when the command has exited. `wrapper`: a command that runs it, such as `nsenter`. */
export async function verbatim(
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
  input: string | Uint8Array = '',
  wrapper: readonly string[] = [],
): Promise<CommandResult> {
  const env = { ...process.env, ...environment };
  const file = environment['VERBATIM_TEST_PROGRAM'] ?? commandLine;
  const [program, ...programArgs] = [...wrapper, process.execPath, file, ...args];
  const child = spawn(program!, programArgs, { env });
  child.stdin.on('error', () => {}); // the command may exit without reading its input
  child.stdin.end(input);
  const code = new Promise<number | null>((resolve) => child.on('close', resolve));
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  return { code: await code, stdout, stderr };
}

/** Variables with which Node runs this code before the command. Orderers that the command starts do not run it. */
export const preloading = (code: string) => ({
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(`delete process.env.NODE_OPTIONS; ${code}`)}`,
});

export const withClockOff = (offsetMs: number) =>
  preloading(`const { now } = Date; Date.now = () => now() + ${offsetMs};`);
