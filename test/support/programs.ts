/** Runs other programs, and tells whether they are installed. */
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { skipReason as namespacesSkipReason } from './network-namespaces.ts';
import { root } from './sources.ts';

export type CommandResult = {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
};

/** Servers are in /usr/sbin, which the PATH of most users lacks. */
export const toolEnvironment = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` };

export const readProjectFile = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Why a test cannot run; false if it can. `containers` stands for bubblewrap, as root. */
export function skipReason(...needs: readonly string[]): string | false {
  const hasContainers = needs.includes('containers');
  const programs = needs.flatMap((name) => (name === 'containers' ? ['bwrap', 'setpriv'] : name));
  const missing = programs.filter(
    (name) => spawnSync('sh', ['-c', `command -v ${name}`], { env: toolEnvironment }).status !== 0,
  );
  if (missing.length > 0) return `not installed: ${missing.join(', ')}`;
  if (!hasContainers) return false;
  return process.getuid?.() === 0 ? namespacesSkipReason() : 'containers need root';
}

export async function run(command: readonly string[], input = ''): Promise<CommandResult> {
  const child = spawn(command[0]!, command.slice(1), { cwd: root, env: toolEnvironment });
  child.stdin.on('error', () => {}).end(input);
  const code = new Promise<number | null>((resolve) => child.on('close', resolve));
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  return { code: await code, stdout, stderr };
}

/** The output of a command that must succeed. */
export async function outputOf(command: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command);
  if (code !== 0) throw new Error(`${command.join(' ')}: exit code ${code}\n${stderr}${stdout}`);
  return stdout;
}
