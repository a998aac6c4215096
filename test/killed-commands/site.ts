/** The form of the tables of commands, and the folder in which the commands of one table run. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { commandLine, verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import type { CommandResult } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

export type Row = {
  /** The words of the command. `@` stands for the folder of the site, and `%` for a free port. */
  readonly line: string;
  readonly variables?: Readonly<Record<string, string>>;
  /** A command with many similar steps is killed at every n-th one. Default: 1. */
  readonly stride?: number;
  /** A command that runs until Ctrl-C gets that when it has printed this text. */
  readonly stopsAt?: string;
  /** The error of the last run, if the command was killed after its work, and refuses to do that twice. */
  readonly refusal?: RegExp;
  /** With running orderers: the names that come (`+`) and go (`-`) in the folder of the network. */
  readonly changes?: readonly string[];
  prepare?(site: Site): unknown;
  check?(t: Test, site: Site, last: CommandResult): unknown;
};

/** The rows follow one another in one site. */
export type Table = {
  readonly title: string;
  /** If true, the files cannot be put back, so `changes` and `check` say what one whole run does. */
  readonly hasRunningOrderers?: true;
  readonly rows: readonly Row[];
};

export type Site = Awaited<ReturnType<typeof createSite>>;

/** `outer` has the site's `folder`, and room for the files of the test. */
export async function createSite(t: Test) {
  const outer = await makeTempFolder(t);
  const folder = join(outer, 'site');
  mkdirSync(folder);
  const basePort = await reserveBasePort(t);
  const home = join(folder, 'home');
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  const expand = (text: string): string =>
    text.replaceAll(/(?<=^|[ =])@/g, folder).replaceAll('%', String(basePort + 400));
  const run = (line: string, variables: Row['variables'] = {}, input = '') => {
    const expanded = Object.entries(variables).map(([name, value]) => [name, expand(value)]);
    return verbatim(
      expand(line).split(' '),
      { ...environment, ...Object.fromEntries(expanded) },
      input,
    );
  };
  /** Returns the output, and throws unless the command succeeds. */
  const require = async (line: string, input = ''): Promise<string> => {
    const { code, stdout, stderr } = await run(line, {}, input);
    if (code === 0) return stdout;
    throw new Error(`verbatim ${line} ended with ${code}: ${stdout}${stderr}`);
  };
  /** Starts a command that runs until it gets a signal. Resolves when it has printed `text`, or has ended. */
  const start = async (line: string, text: string, variables: Row['variables'] = {}) => {
    const child = spawn(process.execPath, [commandLine, ...expand(line).split(' ')], {
      env: { ...process.env, ...environment, ...variables },
    });
    t.teardown(() => void child.kill('SIGKILL'));
    const output = { stdout: '', stderr: '' };
    const exited = once(child, 'exit');
    await new Promise((resolve) => {
      for (const name of ['stdout', 'stderr'] as const)
        child[name].on('data', (chunk) => {
          output[name] += chunk;
          if (output.stdout.includes(text)) resolve(undefined);
        });
      void exited.then(resolve);
    });
    const stop = async (signal: NodeJS.Signals): Promise<CommandResult> => {
      child.kill(signal);
      return { code: (await exited)[0], ...output };
    };
    return { isRunning: child.exitCode === null && child.signalCode === null, stop };
  };
  return { outer, folder, home, run, require, start };
}
