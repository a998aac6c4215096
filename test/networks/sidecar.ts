/** Starts `verbatim sidecar`, and other programs that run until the test ends. */
import { type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { toolEnvironment } from '../support/programs.ts';
import { until } from '../support/until.ts';
import { commandLine } from './command-line.ts';
import type { Owner } from './ports.ts';

/** Resolves to the first match in the output, and throws if the program ends without one. */
export async function runUntil(
  owner: Owner,
  command: readonly string[],
  pattern: RegExp,
  options: SpawnOptions = {},
) {
  const child = spawn(command[0]!, command.slice(1), {
    ...options,
    env: { ...toolEnvironment, ...options.env },
  });
  const closed = once(child, 'close');
  owner.teardown(async () => child.kill() && (await closed));
  let [output, hasEnded] = ['', false];
  for (const stream of [child.stdout!, child.stderr!])
    stream.on('data', (text) => (output += text));
  void closed.then(() => (hasEnded = true));
  await until(() => hasEnded || pattern.test(output));
  const match = pattern.exec(output);
  if (match === null) throw new Error(`${command.join(' ')} has ended with: ${output}`);
  return match;
}

/** Resolves to its URL. */
export async function startSidecar(
  owner: Owner,
  env: NodeJS.ProcessEnv,
  port: number,
  ...flags: string[]
) {
  const command = [process.execPath, commandLine, 'sidecar', '--listen', `${port}`, ...flags];
  return (await runUntil(owner, command, /Sidecar of \S+ at (\S+),/, { env }))[1]!;
}
