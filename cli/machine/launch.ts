/** Starts programs that outlive the command. Each has a folder with its pid file and its log. */
import { spawn } from 'node:child_process';
import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  openSync,
  readSync,
  renameSync,
  statfsSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { Failure } from '../../base/failure.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { writePidFile } from './processes.ts';

/** Node's options for an orderer. */
export const nodeOptions: readonly string[] = [
  '--enable-source-maps',
  // In MiB. The default of 16 takes more memory and saves no CPU.
  '--max-semi-space-size=4',
  // Four threads that compile at once take the cores from the event loops in the first seconds of load.
  '--v8-pool-size=1',
  // Otherwise V8 shrinks its heap when the load pauses. That discards the compiled code of the whole way
  // of a transaction, and compiling it again takes seconds of CPU when the load returns.
  '--no-memory-reducer',
  // Otherwise SIGUSR1 opens the debugger on a port until the orderer has its own handler. Node 20
  // does not have this option.
  ...['--disable-sigusr1'].filter((option) => process.allowedNodeEnvironmentFlags.has(option)),
];
export const counterProgram = join(import.meta.dirname, '../../counter/process/main.js');
/** A larger log file is renamed to `log.old` at the next start. */
const logBytesMax = 16 << 20;
/** Holds the last log entry of an orderer, and the error output after it. */
const exitReasonBytesMax = 1 << 20;
/** Below this, the disk counts as full: writes fail before the last byte is used. */
const freeBytesMin = 1 << 20;
/** Time for an orderer to close its streams and flush its data after SIGTERM. Then it is killed. */
export const stopTimeoutMs = 10_000;

/**
 * The program runs only after the command has written its pid file. The script becomes the program by `exec`, so both
 * have one pid. Descriptor 3 is a pipe from this command, and `read` fails when the command is killed.
 */
const startAfterLine = 'read -r line <&3 && exec "$@" 3<&-';

export const pidFileIn = (folder: string): string => join(folder, 'pid');
export const logFileIn = (folder: string): string => join(folder, 'log');

export type LaunchedProgram = {
  readonly folder: string;
  /** For messages, such as `Orderer 1`. */
  readonly name: string;
  /** Runs in `folder`, in place of Node with the options of an orderer. */
  readonly executable?: string | undefined;
  /** The JavaScript file and its arguments, or the arguments of `executable`. */
  readonly args: readonly string[];
  /** True if the program keeps running after this command and its terminal have ended. */
  readonly detached: boolean;
  /** Default: that of this process. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  /** More options of Node, such as a module to preload. */
  readonly moreNodeOptions?: readonly string[] | undefined;
};

/** Throws a system error if the log or the pid file cannot be written. */
export function launchProgram({
  folder,
  name,
  executable,
  args,
  detached,
  environment = process.env,
  moreNodeOptions = [],
}: LaunchedProgram): void {
  const log = logFileIn(folder);
  if ((statSync(log, { throwIfNoEntry: false })?.size ?? 0) > logBytesMax)
    renameSync(log, `${log}.old`);
  const output = openSync(log, 'a', 0o600);
  // `exitReasonIn` returns the lines after the last log entry, so this one separates it from earlier
  // runs.
  const entry = { time: new Date().toISOString(), level: 'info', message: 'launched' };
  writeSync(output, `${JSON.stringify(entry)}\n`);
  const options = executable === undefined ? [...nodeOptions, ...moreNodeOptions] : [];
  const command = [executable ?? process.execPath, ...options, ...args];
  const child = spawn('/bin/sh', ['-c', startAfterLine, 'sh', ...command], {
    cwd: executable && folder,
    detached,
    env: environment,
    stdio: ['ignore', output, output, 'pipe'],
  });
  closeSync(output);
  const pipe = child.stdio?.[3] as Writable | undefined;
  pipe?.on('error', () => {}); // The script may have been killed.
  child.on('error', (error) => console.error(`${name} could not be started: ${error.message}`));
  // After a crash of an addon, or a kill for lack of memory, the log has nothing from the orderer itself.
  child.on('exit', (_code, signal) => {
    if (signal !== null) appendToLog(log, `ended by ${signal}`);
  });
  try {
    if (child.pid !== undefined) writePidFile(pidFileIn(folder), child.pid);
  } catch (error) {
    // For example, because the disk is full. Without a pid file, no command could stop the process.
    child.kill('SIGKILL');
    throw error;
  }
  pipe?.write('\n', () => pipe.destroy());
  child.unref();
}

function appendToLog(log: string, line: string): void {
  try {
    // Without O_CREAT: the folder may be about to be removed.
    const file = openSync(log, constants.O_APPEND | constants.O_WRONLY);
    writeSync(file, `${line}\n`);
    closeSync(file);
  } catch {
    // The disk is full, or the file was removed.
  }
}

/** Describes an error of `launchProgram`. */
export function launchFailure(folder: string, name: string, error: unknown): Failure {
  const code = errorCode(error) ?? '';
  const reasons: Readonly<Record<string, string>> = {
    ENOSPC: `The disk is full. Free some space for ${folder}`,
    EDQUOT: `The disk quota is used up. Free some space for ${folder}`,
    EROFS: `${folder} is on a read-only file system`,
  };
  const reason = reasons[code] ?? (error as Error).message;
  return new Failure('configuration', `${name} was not started: ${reason}.`);
}

/**
 * Returns why an orderer exited: its error output, which follows the last log entry, or a full
 * disk, on which there is no such output. Empty if it was stopped.
 */
export function exitReasonIn(folder: string): string {
  try {
    const { bavail, bsize } = statfsSync(folder);
    if (bavail * bsize < freeBytesMin) return `The disk is full. Free some space for ${folder}.`;
    accessSync(folder, constants.W_OK);
  } catch (error) {
    return `The orderer cannot write to its folder: ${(error as Error).message}.`;
  }
  const lines = readLogEnd(folder).trimEnd().split('\n');
  const entries = lines.findLastIndex((line) => line.startsWith('{')) + 1;
  return lines.slice(entries).slice(-10).join('\n');
}

/** Empty if the orderer was never started; the error if the log cannot be read. */
function readLogEnd(folder: string): string {
  let file: number | undefined;
  try {
    file = openSync(logFileIn(folder), 'r');
    const end = Buffer.allocUnsafe(exitReasonBytesMax);
    const position = Math.max(0, fstatSync(file).size - end.length);
    return end.toString('utf8', 0, readSync(file, end, { position }));
  } catch (error) {
    return errorCode(error) === 'ENOENT' ? '' : (error as Error).message;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
