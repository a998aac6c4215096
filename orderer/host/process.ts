/**
 * Runs an orderer as a process: V8's flags, signals, the log file, and the exit code. `orderer/main.ts`
 * and `fabric/main.ts` say what to start. `docs/operations.md` lists the signals.
 */

import { closeSync, openSync } from 'node:fs';
import { succeeds } from '../../base/attempt.ts';
import { budget } from '../../base/limits/budget.ts';
import { machine } from '../../base/limits/machine.ts';
import { escapeText } from '../../base/terminal-text.ts';
import { FileError } from '../files/stored-file.ts';
import type { Log } from '../observability/log.ts';
import { describeError, type LogOutput } from '../observability/log-output.ts';
import { setV8Flags } from '../runtime/v8-flags.ts';
import { SettingsError } from '../settings/settings-reader.ts';

export interface RunningOrderer {
  /** Reports that it is not ready, and resolves after `drainSeconds`. Requests are served meanwhile. */
  drain(): Promise<void>;
  /** Reads its files again, whether they have changed or not. Returns why some are rejected. */
  reload(): readonly string[];
  /** Stops accepting transactions, closes all connections, and writes everything to disk. */
  close(): Promise<void>;
}

type Program = {
  readonly output: LogOutput;
  /** Begins the line with the error that ends the process. */
  readonly errorPrefix: string;
  /** The exit code for a wrong setting or file, which no further start would mend. */
  readonly settingsExitCode: number;
  /** True if the process goes on after its terminal was closed, as under `nohup`. */
  readonly outlivesTerminal: boolean;
  /** Reads the settings, and begins to start the orderer. After `onFatal` the process exits. */
  start(onFatal: (error: Error) => void): {
    readonly log: Log;
    readonly starting: Promise<RunningOrderer>;
  };
};

/** After this time a stop exits at once. Everything certified is on disk by then. */
const stopTimeoutMs = 9_000;
/** How often to check whether a rotated log was deleted. */
const logCheckMs = 60_000;

/** Resolves when the orderer has started. If it cannot start, the process exits. */
export async function runProcess(program: Program): Promise<void> {
  setV8Flags();
  // By default SIGUSR1 opens the debugger of Node on a port, and SIGUSR2 ends the process.
  for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) process.on(signal, () => {});
  setInterval(() => program.output.freeDeletedFile(), logCheckMs).unref();
  try {
    await supervise(program);
  } catch (error) {
    const isMissingFile = (error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
    const isSetting = error instanceof SettingsError || error instanceof FileError || isMissingFile;
    fail(program, isSetting ? program.settingsExitCode : 1, error);
  }
}

async function supervise(program: Program): Promise<void> {
  const onFatal = (error: Error): void => {
    log({ level: 'error', message: 'fatal error', why: describeError(error) });
    fail(program, 1, error);
  };
  let started: RunningOrderer | undefined;
  let isStopping = false;
  let isDraining = false;
  const stop = (signal: NodeJS.Signals): void => {
    if (isStopping) return;
    isStopping = true;
    log({ level: 'info', message: 'stopping', signal });
    setTimeout(() => process.exit(0), stopTimeoutMs).unref();
    starting.then((orderer) => orderer.close()).then(() => process.exit(0), onFatal);
  };
  // Installed before the start begins: a process that is killed during its start may lose votes.
  process.on('SIGINT', stop);
  process.on('SIGTERM', (signal) => {
    if (started === undefined) stop(signal);
    else if (!isDraining) void started.drain().then(() => stop(signal));
    isDraining = true;
  });
  const endsWithTerminal = !program.outlivesTerminal && hasTerminal();
  process.on('SIGHUP', (signal) => {
    if (endsWithTerminal && !hasTerminal()) return stop(signal);
    reopenLog(program.output, log);
    for (const why of started?.reload() ?? [])
      log({ level: 'warn', message: 'a file stays rejected after SIGHUP', why });
  });
  const { log, starting } = program.start(onFatal);
  const { cores, memoryBytes } = machine;
  log({ level: 'info', message: 'limits of the process', cores, memoryBytes, ...budget });
  started = await starting;
}

function fail({ output, errorPrefix }: Program, code: number, error: unknown): never {
  output.writeError(`${errorPrefix}${escapeText(describeError(error))}\n`);
  process.exit(code);
}

/** False after the terminal was closed. */
function hasTerminal(): boolean {
  return succeeds(() => closeSync(openSync('/dev/tty', 'r')));
}

/** For logrotate, after it has renamed the log. */
function reopenLog(output: LogOutput, log: Log): void {
  try {
    const message = output.reopen() ? 'log opened again' : 'log not opened again: it is not a file';
    log({ level: 'info', message });
  } catch (error) {
    log({ level: 'error', message: 'log not opened again', why: describeError(error) });
  }
}
