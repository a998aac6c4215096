/** The orderer process: reads the settings, starts the orderer, and handles signals. */
import { closeSync, openSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { FileError } from './files/stored-file.ts';
import { readStoredFormat } from './files/stored-format.ts';
import { readTextFile } from './files/text-file.ts';
import { type Orderer, openOrderer } from './host/orderer.ts';
import { jsonLog, type Log } from './observability/log.ts';
import { describeError, LogOutput } from './observability/log-output.ts';
import { prepareEarlyOptimisation } from './runtime/optimise-early.ts';
import { loadConfig } from './settings/config.ts';
import { SettingsError, settingsRemedy } from './settings/settings-reader.ts';

/**
 * Runs a full garbage collection only when the heap has grown to three times the live size. By
 * default, short-lived buffers of blocks and batches trigger it so often that it takes a quarter of
 * the CPU time of an orderer that fetches a chain.
 */
setFlagsFromString('--heap-growing-percent=200');
prepareEarlyOptimisation();

/** As `verbatim --help` documents them. */
const exitCodes = { done: 0, failed: 1, usage: 2, configuration: 3 } as const;
/** After this time a stop exits at once. Everything certified is on disk by then. */
const stopTimeoutMs = 9_000;
/** How often to check whether a rotated log was deleted. */
const logCheckMs = 60_000;

const output = new LogOutput();

function readConfig() {
  const { values } = parseArgs({
    strict: false,
    options: { home: { type: 'string', default: process.env['VERBATIM_ORDERER_HOME'] ?? '.' } },
  });
  const home = resolve(String(values.home));
  const flags = Object.entries(values).filter(([name]) => name !== 'home');
  return loadConfig({
    home,
    isEarlierFolder: readStoredFormat(home) === undefined,
    file: readTextFile(join(home, 'orderer.json'), settingsRemedy),
    environment: process.env,
    flags: Object.fromEntries(flags.map(([name, value]) => [name, String(value)])),
  });
}

function fail(code: number, error: unknown): never {
  output.writeError(`${describeError(error)}\n`);
  process.exit(code);
}

/** False after the terminal was closed. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

/** For logrotate, after it has renamed the log. */
function reopenLog(log: Log): void {
  try {
    const message = output.reopen() ? 'log opened again' : 'SIGHUP ignored: the log is not a file';
    log({ level: 'info', message });
  } catch (error) {
    log({ level: 'error', message: 'log not opened again', why: describeError(error) });
  }
}

async function main(): Promise<void> {
  // By default SIGUSR1 opens the debugger of Node on a port, and SIGUSR2 ends the process.
  for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) process.on(signal, () => {});
  const config = readConfig();
  const log = jsonLog(config.logLevel, (line) => output.write(line));
  const onFatal = (error: Error): void => {
    log({ level: 'error', message: 'fatal error', why: describeError(error) });
    fail(exitCodes.failed, error);
  };
  const starting = openOrderer(config, log, onFatal, readConfig);
  let stopping = false;
  // Installed before the start is complete: a process that is killed during its start may lose
  // votes.
  const stop = (): void => {
    if (stopping) return;
    stopping = true;
    setTimeout(() => process.exit(exitCodes.done), stopTimeoutMs).unref();
    const closing = starting.then((orderer) => orderer.close());
    closing.then(() => process.exit(exitCodes.done), onFatal);
  };
  let started: Orderer | undefined;
  let isDraining = false;
  process.on('SIGINT', stop);
  process.on('SIGTERM', () => {
    if (started === undefined) stop();
    else if (!isDraining) void started.drain().then(stop);
    isDraining = true;
  });
  const startedInTerminal = hasTerminal();
  process.on('SIGHUP', () => (startedInTerminal && !hasTerminal() ? stop() : reopenLog(log)));
  setInterval(() => output.freeDeletedFile(), logCheckMs).unref();
  log({ level: 'info', message: 'starting', home: config.home });
  started = await starting;
}

main().catch((error) => {
  const isConfigError =
    error instanceof SettingsError || error instanceof FileError || error?.code === 'ENOENT';
  fail(isConfigError ? exitCodes.configuration : exitCodes.failed, error);
});
