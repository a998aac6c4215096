/** Starts, checks and stops the orderer processes of a local network. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import {
  exitReasonIn,
  launchFailure,
  launchProgram,
  logFileIn,
  pidFileIn,
  stopTimeoutMs,
} from '../machine/launch.ts';
import { findFreeBasePort, portError } from '../machine/ports.ts';
import { findRunningPid, signalProcess, stopProcess, withLock } from '../machine/processes.ts';
import { Failure } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';
import { orderersMax } from './create-network.ts';
import { fetchHealth, fetchHeight, isRestartNeeded, notReadyReasons } from './health.ts';
import {
  apiPort,
  apiUrl,
  findOrdererFolders,
  type Network,
  operationsPort,
  ordererHome,
} from './home.ts';
import { findOtherMachine, requireThisMachine } from './other-machines.ts';

/** The program of an orderer. */
export const ordererProgram = join(import.meta.dirname, '../../orderer/main.js');

export type LaunchOptions = {
  /** True if the orderer keeps running after this command and its terminal have ended. */
  readonly detached: boolean;
  /** Replaces the program of an orderer, for tests and benches. */
  readonly program?: string;
  /** For a bench that profiles the orderers. */
  readonly moreNodeOptions?: readonly string[];
  readonly environment?: NodeJS.ProcessEnv;
};

const pidFile = (network: Network, id: number): string => pidFileIn(ordererHome(network.home, id));
export const logFile = (network: Network, id: number): string =>
  logFileIn(ordererHome(network.home, id));

/** Exists in the folder of an orderer until the channel config lists the orderer. */
export const joiningFile = (folder: string): string => join(folder, 'joining');

/** Orderers that `network add` has created, and whose addition was interrupted. */
export function findUnfinishedOrderers({ home, orderers }: Network): number[] {
  return findOrdererFolders(home).filter(
    (id) => !orderers.includes(id) && existsSync(joiningFile(ordererHome(home, id))),
  );
}

export function isRunning(network: Network, id: number): boolean {
  return findRunningPid(pidFile(network, id)) !== undefined;
}

export type StartResult = {
  /** Orderers that did not run before. */
  readonly started: readonly number[];
  /** Why others were not started, by id. */
  readonly failures: ReadonlyMap<number, Failure>;
};

/** Starts every orderer that is not running. Returns their ids, and throws if one did not start. */
export async function startStoppedOrderers(
  network: Network,
  options: LaunchOptions,
): Promise<readonly number[]> {
  const { started, failures } = await launchStoppedOrderers(network, options);
  throwFailures(failures);
  return started;
}

/**
 * Starts every orderer that is not running, and waits until they are ready. An orderer that fails
 * does not stop the others.
 */
export async function startNetwork(network: Network, options: LaunchOptions): Promise<StartResult> {
  const { started, failures: launchFailures } = await launchStoppedOrderers(network, options);
  const failures = new Map(launchFailures);
  const total = network.orderers.length;
  const hasQuorum = () => total - failures.size >= byzantineFaultModel(total).quorum;
  const remaining = network.orderers.filter((id) => !failures.has(id));
  const ready = new Set<number>();
  await new Promise<void>((resolve) => {
    // Without a quorum the others never become ready.
    if (!hasQuorum()) return resolve();
    const waits = remaining.map((id) =>
      waitUntilReady(network, [id]).then(
        () => ready.add(id),
        (error) => {
          failures.set(id, error);
          if (!hasQuorum()) resolve();
        },
      ),
    );
    void Promise.all(waits).then(() => resolve());
  });
  return { started: started.filter((id) => ready.has(id)), failures };
}

/** Throws one Failure with all messages, if there are any. */
export function throwFailures(failures: StartResult['failures']): void {
  const [first, ...others] = failures.values();
  if (first === undefined) return;
  const messages = new Set([first, ...others].map(({ message }) => message));
  throw Object.assign(new Failure('failed', [...messages].join('\n')), {
    exitCode: first.exitCode,
  });
}

async function launchStoppedOrderers(
  network: Network,
  options: LaunchOptions,
): Promise<StartResult> {
  await requireThisMachine(network);
  return withLock(`launch ${network.home}`, async () => {
    const { orderers, home } = network;
    const failures = new Map<number, Failure>();
    const stopped = orderers.filter((id) => !isRunning(network, id));
    const lost = stopped.filter((id) => !existsSync(ordererHome(home, id)));
    const isQuorumLost =
      orderers.length - lost.length < byzantineFaultModel(orderers.length).quorum;
    for (const id of stopped) {
      const failure = !lost.includes(id)
        ? await findLaunchProblem(network, id)
        : isQuorumLost
          ? missingQuorum(lost)
          : missingFolder(id);
      if (failure !== undefined) failures.set(id, failure);
    }
    // Other ports can be chosen only while no orderer is running.
    const hasQuorum =
      orderers.length - failures.size >= byzantineFaultModel(orderers.length).quorum;
    const isStartable = hasQuorum || stopped.every((id) => !isPortConflict(failures.get(id)));
    const started: number[] = [];
    for (const id of isStartable ? stopped.filter((id) => !failures.has(id)) : []) {
      try {
        launch(network, id, options);
        started.push(id);
      } catch (error) {
        failures.set(id, launchFailure(ordererHome(home, id), `Orderer ${id}`, error));
      }
    }
    return { started, failures };
  });
}

async function findLaunchProblem(network: Network, id: number): Promise<Failure | undefined> {
  const address = await findOtherMachine(network, id);
  return address === undefined
    ? findPortConflict(network, id)
    : runsElsewhere(network.home, id, address);
}

const missingFolder = (id: number): Failure =>
  new Failure(
    'configuration',
    `The folder of orderer ${id} is missing. Replace the orderer with \`verbatim network replace ${id}\`.`,
  );

const missingQuorum = (lost: readonly number[]): Failure =>
  new Failure(
    'configuration',
    `The folders of the orderers ${lost.join(', ')} are missing, and the others are no quorum. If they are lost for good, \`verbatim network restart --replace ${lost.join(' ')}\` continues with new ones after the newest block that is left.`,
  );

/** Started here, too, the orderer would begin a second chain with its key. */
const runsElsewhere = (home: string, id: number, address: string): Failure =>
  new Failure(
    'configuration',
    `Orderer ${id} runs on another machine, ${address}, as an orderer.json in ${home} says. Delete ${ordererHome(home, id)}. \`VERBATIM_API=<its API> verbatim status\` shows it from here.`,
  );

class PortConflict extends Failure {}
const isPortConflict = (failure: Failure | undefined): boolean => failure instanceof PortConflict;

/** Returns why orderer `id` cannot listen on one of its ports; undefined if all are free. */
export async function findPortConflict(
  network: Pick<Network, 'basePort'>,
  id: number,
): Promise<Failure | undefined> {
  for (const port of [apiPort(network, id), operationsPort(network, id)]) {
    const error = await portError(port);
    if (error === undefined) continue;
    return new PortConflict(
      'configuration',
      error.code === 'EADDRINUSE'
        ? `Port ${port} is in use by another program, and orderer ${id} needs it. Stop that program, or stop the network and use other ports with VERBATIM_BASE_PORT=${await findFreeBasePort(orderersMax, port + 1000)}.`
        : `Port ${port} cannot be used: ${error.message}`,
    );
  }
  return undefined;
}

/** Throws if another program uses a port that one of these orderers needs. */
export async function requireFreePorts(
  network: Pick<Network, 'basePort'>,
  ids: readonly number[],
): Promise<void> {
  for (const id of ids) {
    const conflict = await findPortConflict(network, id);
    if (conflict !== undefined) throw conflict;
  }
}

function launch(network: Network, id: number, { program, ...options }: LaunchOptions): void {
  const folder = ordererHome(network.home, id);
  const args = [program ?? ordererProgram, '--home', folder];
  launchProgram({ folder, name: `Orderer ${id}`, args, ...options });
}

/**
 * Resolves when `/readyz` of all these orderers passes. `timeoutMs`: maximum time without a new
 * block at the orderer that is waited for.
 */
export async function waitUntilReady(
  network: Network,
  ids: readonly number[],
  timeoutMs = 60_000,
): Promise<void> {
  for (const id of ids) {
    const url = apiUrl(network, id);
    const progress = new Progress(timeoutMs);
    for (
      let health = await fetchHealth(url);
      health?.status !== 'pass';
      health = await fetchHealth(url)
    ) {
      if (!isRunning(network, id)) {
        throw new Failure(
          'failed',
          `Orderer ${id} exited during its start:\n${exitReason(network, id) || `see ${logFile(network, id)}`}`,
        );
      }
      const history = health?.checks['history'];
      if (history?.status === 'fail') {
        throw new Failure('failed', `Orderer ${id} takes no part in the order: ${history.hint}.`);
      }
      // Only a restored orderer reports that a restart is needed. An intact one reports no more than
      // the missing quorum.
      const reports =
        health?.checks['quorum']?.status === 'fail'
          ? await Promise.all(ids.map((other) => fetchHealth(apiUrl(network, other))))
          : [health];
      if (reports.some(isRestartNeeded)) {
        // The restart that the message advises needs an answer of each orderer that runs.
        await waitUntilListening(network, progress);
        throw new Failure(
          'failed',
          'Too many orderers may have lost votes to continue by themselves: their folders were restored from copies, or their journals are lost. Nothing is ordered until `verbatim network restart`, which continues after the newest block that is left.',
        );
      }
      const isJoining = existsSync(joiningFile(ordererHome(network.home, id)));
      if (isJoining && health?.checks['consenter']?.status === 'fail') {
        throw new Failure(
          'failed',
          `Orderer ${id} is not in the channel config yet, because \`verbatim network replace ${id}\` was interrupted. Run it again.`,
        );
      }
      const height = await fetchHeight(url);
      const reasons = notReadyReasons(health);
      progress.update(height, `Orderer ${id}: ${height} blocks, not ready yet (${reasons})`);
      if (progress.hasTimedOut) {
        throw new Failure(
          'timeout',
          `Orderer ${id} is not ready after ${timeoutMs / 1000} s: ${reasons}.`,
        );
      }
      await sleep(50);
    }
  }
}

/** Resolves when each running orderer answers at its API, or when the time is over. */
async function waitUntilListening(network: Network, progress: Progress): Promise<void> {
  for (const id of network.orderers) {
    while (isRunning(network, id) && !progress.hasTimedOut) {
      if ((await fetchHealth(apiUrl(network, id))) !== undefined) break;
      await sleep(50);
    }
  }
}

/** Returns why an orderer exited, as `exitReasonIn` does, or that its folder is missing. */
export function exitReason(network: Network, id: number): string {
  const folder = ordererHome(network.home, id);
  return existsSync(folder) ? exitReasonIn(folder) : missingFolder(id).message;
}

/** Stops an orderer. Returns true if it had to be killed. */
export function stopOrderer(network: Network, id: number): Promise<boolean> {
  // After SIGTERM, it would serve on for `drainSeconds`.
  return stopProcess(pidFile(network, id), stopTimeoutMs, 'SIGINT');
}

/**
 * Stops all orderers with a folder in this network, and returns the ids of those that had to be
 * killed. One may be running that is not a member yet, or no more.
 */
export async function stopAllOrderers(network: Network): Promise<number[]> {
  const ids = findOrdererFolders(network.home);
  const killed = await Promise.all(ids.map(async (id) => (await stopOrderer(network, id)) && id));
  return killed.filter((id) => id !== false).sort((a, b) => a - b);
}

/** Ends an orderer with SIGKILL, like a power failure. Returns false if it is not running. */
export function killOrderer(network: Network, id: number): boolean {
  return signalOrderer(network, id, 'SIGKILL');
}

/** Returns false if the orderer is not running. */
export function signalOrderer(network: Network, id: number, signal: NodeJS.Signals): boolean {
  return signalProcess(pidFile(network, id), signal);
}
