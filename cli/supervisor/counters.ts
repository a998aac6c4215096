/**
 * The trusted counters of a network on this machine. Each has a folder with its key, state, socket, pid
 * file and log. It runs whenever that folder exists, because any channel may need it.
 */
import { existsSync } from 'node:fs';
import {
  counterProgram,
  exitReasonIn,
  launchFailure,
  launchProgram,
  pidFileIn,
  stopTimeoutMs,
} from '../machine/launch.ts';
import { findRunningPid, stopProcess } from '../machine/processes.ts';

export type SupervisedCounters = {
  folder(id: number): string;
  /** Sentences that say how a lost counter is replaced. */
  readonly lostAdvice: string;
};

export const isCounterRunning = (folder: string): boolean =>
  findRunningPid(pidFileIn(folder)) !== undefined;

/** False if it runs already, or has no folder. Throws a Failure if it cannot be launched. */
export function launchCounter(folder: string, id: number, detached: boolean): boolean {
  if (!existsSync(folder) || isCounterRunning(folder)) return false;
  const name = `Counter ${id}`;
  try {
    launchProgram({ folder, name, detached, args: [counterProgram, '--home', folder] });
    return true;
  } catch (error) {
    throw launchFailure(folder, name, error);
  }
}

export async function stopCounter(folder: string): Promise<void> {
  await stopProcess(pidFileIn(folder), stopTimeoutMs, 'SIGINT');
}

/** Why a counter does not run; undefined if it does. */
export function describeStoppedCounter(
  folder: string,
  id: number,
  lostAdvice = '',
): string | undefined {
  if (isCounterRunning(folder)) return undefined;
  if (!existsSync(folder)) return `The folder of counter ${id} is missing. ${lostAdvice}`;
  const reason = exitReasonIn(folder);
  return `Counter ${id} is not running${reason ? `: ${reason}` : '.'}`;
}
