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
  { onOutput, ...options }: SpawnOptions & { readonly onOutput?: (all: string) => void } = {},
) {
  const child = spawn(command[0]!, command.slice(1), {
    ...options,
    env: { ...toolEnvironment, ...options.env },
  });
  const closed = once(child, 'close');
  owner.teardown(async () => child.kill() && (await closed));
  let [output, hasEnded] = ['', false];
  for (const stream of [child.stdout!, child.stderr!])
    stream.on('data', (text) => {
      output += text;
      onOutput?.(output);
    });
  void closed.then(() => (hasEnded = true));
  await until(() => hasEnded || pattern.test(output));
  const match = pattern.exec(output);
  if (match === null) throw new Error(`${command.join(' ')} has ended with: ${output}`);
  return match;
}

/** `readLog` returns the lines of its log so far. */
export async function startLoggingSidecar(
  owner: Owner,
  env: NodeJS.ProcessEnv,
  port: number,
  ...flags: string[]
) {
  const command = [process.execPath, commandLine, 'sidecar', '--listen', `${port}`, ...flags];
  let output = '';
  const onOutput = (all: string): void => {
    output = all;
  };
  const [, url = ''] = await runUntil(owner, command, /Sidecar of \S+ at (\S+),/, {
    env,
    onOutput,
  });
  const readLog = (): Record<string, unknown>[] =>
    (output.match(/^{.*}$/gm) ?? []).map((line) => JSON.parse(line));
  return { url, readLog };
}

/** Resolves to its URL. */
export const startSidecar = async (
  ...all: Parameters<typeof startLoggingSidecar>
): Promise<string> => (await startLoggingSidecar(...all)).url;
