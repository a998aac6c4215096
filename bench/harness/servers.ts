/** Starts servers of other projects for a benchmark. */
import { spawn } from 'node:child_process';
import { accessSync, closeSync, constants, openSync, readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { logFileIn, pidFileIn } from '../../cli/machine/launch.ts';
import { findRunningPid, writePidFile } from '../../cli/machine/processes.ts';
import { Failure } from '../../cli/terminal/failure.ts';

/** Returns the absolute path. Throws a Failure unless it is an executable file. */
export function findExecutable(option: string, path: string): string {
  const file = resolve(path);
  try {
    accessSync(file, constants.X_OK);
  } catch {
    throw new Failure(
      'usage',
      `${option} ${path}: there is no such file, or it is not executable.`,
    );
  }
  if (!statSync(file).isFile()) throw new Failure('usage', `${option} ${path}: this is no file.`);
  return file;
}

export type LaunchedExecutable = {
  readonly name: string;
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** The working folder, which gets the log and the pid file. */
  readonly folder: string;
  readonly environment: NodeJS.ProcessEnv;
};

export function launchExecutable(launched: LaunchedExecutable): void {
  const { name, command, folder, environment } = launched;
  const log = openSync(logFileIn(folder), 'a', 0o600);
  const [program = '', ...args] = command;
  const child = spawn(program, args, {
    cwd: folder,
    env: environment,
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  child.on('error', (error) => console.error(`${name} cannot be started: ${error.message}`));
  if (child.pid !== undefined) writePidFile(pidFileIn(folder), child.pid);
}

/** Returns the pid of a launched program. Throws a Failure with the end of its log if it has exited. */
export function requirePid(name: string, folder: string): number {
  const pid = findRunningPid(pidFileIn(folder));
  if (pid !== undefined) return pid;
  const log = readFileSync(logFileIn(folder), 'utf8').trimEnd().split('\n').slice(-5);
  throw new Failure('failed', `${name} has exited:\n${log.join('\n')}`);
}

/** The environment of this process without the variables that begin with `prefix`. */
export const environmentWithout = (prefix: string): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith(prefix)));
