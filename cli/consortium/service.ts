/** Starts and stops the orderer of a server: as a service of systemd, or else as a detached process. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { chmod } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { attempt, succeeds } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { packageFolder } from '../../base/version.ts';
import { createCounter, hasCounter, readCounter } from '../../counter/process/folder.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { listeningOf, requireFitMachine } from '../machine/addresses.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { exitReasonIn, launchProgram, pidFileIn, stopTimeoutMs } from '../machine/launch.ts';
import {
  environmentOf,
  findLedgerProcess,
  findOtherOwner,
  readFolderConfig,
} from '../machine/orderer-folder.ts';
import { findRunningPid, stopProcess } from '../machine/processes.ts';
import { unitHome, unitName, unitOrdererOf } from '../machine/unit.ts';
import { ordererProgram } from '../network/orderers.ts';
import { toCounterEntry } from '../supervisor/counters.ts';

type Program = 'orderer' | 'counter';

/** Where the units expect the package. An upgrade changes this link. */
const usualPackage = '/opt/verbatim';
const unitsFolder = '/etc/systemd/system';
const countersHome = '/var/lib/verbatim-counter';
const templateOf = (program: Program): string => `verbatim-${program}@.service`;

/** The files of the home that an orderer reads. Its user gets no other key. */
const orderersFiles = [
  'genesis.block',
  'clients.json',
  'orderers.token',
  'ca.pem',
  'tls',
  'tls/tls.crt',
  'tls/tls.key',
];

/** Throws a Failure unless the unit can run an orderer of this home. */
export function requireServicePossible(home: string): void {
  const problem = findServiceProblem(home);
  if (problem !== undefined)
    throw new Failure('configuration', `The service cannot be installed: ${problem}.`);
}

function findServiceProblem(home: string): string | undefined {
  if (process.geteuid?.() !== 0) return 'that needs root';
  if (home !== unitHome)
    return `it runs in ${unitHome}. Move ${home} there, and leave VERBATIM_HOME unset`;
  if (!existsSync(unitsFolder)) return 'this machine has no systemd';
  if (!['/usr/bin/node', '/usr/local/bin/node'].some(existsSync))
    return 'it needs Node.js in /usr/bin or /usr/local/bin';
  // The unit hides these folders, and gives other characters a meaning.
  if (/^\/(home|root|tmp|var\/tmp)\/|[^\w/.@+-]/.test(packageFolder))
    return `it cannot use the package in ${packageFolder}. Install Verbatim in /opt or /usr/local`;
  return undefined;
}

/** The unit that was installed for this folder. */
function findUnit(folder: string): string | undefined {
  const id = unitOrdererOf(folder);
  const hasTemplate = existsSync(join(unitsFolder, templateOf('orderer')));
  return id !== undefined && hasTemplate && findOtherOwner(folder) ? unitName(id) : undefined;
}

/** Does nothing if the orderer runs in this way already. One that was a service stays one. */
export async function startOrderer(folder: string, isService: boolean): Promise<void> {
  // In a container, its first process waits for this file, and then becomes the orderer.
  const startFile = process.env['VERBATIM_START_FILE'];
  if (startFile) return writeDurably(startFile, folder);
  const isRunning = isOrdererRunning(folder);
  const config = readFolderConfig(folder);
  if (!isRunning) await requireFitMachine(config.transport.provider, listeningOf(config));
  if (isService || findUnit(folder) !== undefined) return startService(folder);
  if (isRunning) return;
  launchProgram({
    folder,
    name: 'The orderer',
    args: [ordererProgram, '--home', folder],
    detached: true,
    environment: environmentOf(folder),
  });
}

async function startService(folder: string): Promise<void> {
  requireServicePossible(dirname(folder));
  await stopLaunched(folder);
  await installUnit('orderer', 'verbatim');
  const files = orderersFiles.map((name) => join(unitHome, name)).filter(existsSync);
  run('chown', '-h', 'verbatim:', unitHome, ...files);
  // A running orderer owns its files, and may delete one while `chown` walks through them.
  if (findLedgerProcess(folder) === undefined) run('chown', '-R', 'verbatim:', folder);
  run('systemctl', 'enable', '--now', unitName(unitOrdererOf(folder)!));
}

const stopLaunched = (folder: string) => stopProcess(pidFileIn(folder), stopTimeoutMs);

/** A service does not start with the machine afterwards. */
export async function stopOrderer(folder: string): Promise<void> {
  const unit = findUnit(folder);
  if (unit !== undefined) run('systemctl', 'disable', '--now', unit);
  await stopLaunched(folder);
  const pid = findLedgerProcess(folder);
  if (pid === undefined) return;
  throw new Failure(
    'failed',
    `The orderer in ${folder} runs as process ${pid}, which another program has started. Stop it there, and run this command again.`,
  );
}

/** True also if another program runs it. */
export function isOrdererRunning(folder: string): boolean {
  const unit = findUnit(folder);
  if (findRunningPid(pidFileIn(folder)) ?? findLedgerProcess(folder)) return true;
  return unit !== undefined && succeeds(() => run('systemctl', 'is-active', unit));
}

/** Why an orderer that `startOrderer` has started does not run. Undefined if it runs, or another program runs it. */
export function findExitReason(folder: string): string | undefined {
  if (isOrdererRunning(folder)) return undefined;
  const unit = findUnit(folder);
  if (unit !== undefined) return `\`journalctl --unit ${unit}\` shows the cause.`;
  return existsSync(pidFileIn(folder)) ? exitReasonIn(folder) : undefined;
}

/** Creates the trusted counter of orderer `id` unless it exists, and starts it. Returns its entry for a new channel. */
export async function provideServiceCounter(id: number): Promise<CounterEntry> {
  requireServicePossible(unitHome);
  const folder = join(countersHome, String(id));
  provideUser('verbatim');
  await installUnit('counter', 'verbatim-counter');
  if (!hasCounter(folder)) await createCounter(folder);
  await chmod(countersHome, 0o755);
  run('chown', '-R', 'verbatim-counter:verbatim', folder);
  const entry = toCounterEntry(await readCounter(folder, '*'));
  run('systemctl', 'enable', '--now', `verbatim-counter@${id}`);
  return entry;
}

/** Its folder is kept. */
export function stopServiceCounter(id: number): void {
  if (hasCounter(join(countersHome, String(id))))
    run('systemctl', 'disable', '--now', `verbatim-counter@${id}`);
}

async function installUnit(program: Program, user: string): Promise<void> {
  provideUser(user);
  const text = readFileSync(join(packageFolder, 'deploy/systemd', templateOf(program)), 'utf8');
  const isUsual = attempt(() => realpathSync(usualPackage)) === realpathSync(packageFolder);
  const unit = isUsual ? text : text.replaceAll(usualPackage, packageFolder);
  await writeDurably(join(unitsFolder, templateOf(program)), unit, { mode: 0o644 });
  run('systemctl', 'daemon-reload');
}

function provideUser(name: string): void {
  if (succeeds(() => run('id', name))) return;
  const flags = ['--system', '--user-group', '--no-create-home', '--shell', '/usr/sbin/nologin'];
  run('useradd', ...flags, name);
}

function run(program: string, ...args: string[]): void {
  // After `su`, root's path may lack the folder of `useradd`.
  const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  const { status, error, stderr } = spawnSync(program, args, { env, encoding: 'utf8' });
  if (status === 0) return;
  const cause = error?.message ?? stderr.trim();
  throw new Failure('failed', `\`${[program, ...args].join(' ')}\` failed: ${cause}`);
}
