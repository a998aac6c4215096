/**
 * The trusted counters of a network on this machine. Each has a folder with its key, state, socket, pid
 * file and log. It runs whenever that folder exists, because any channel may need it.
 */

import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { askCounter } from '../../counter/client.ts';
import type { CounterMember } from '../../counter/interface.ts';
import { createCounter, defaultSocketOf, hasCounter } from '../../counter/process/folder.ts';
import { type CounterEntry, parseCounter } from '../../ledger/counters.ts';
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

/** Time for a counter that was started just now to respond. */
const startTimeoutMs = 30_000;

export const toCounterEntry = ({ key, instance }: CounterMember): CounterEntry =>
  parseCounter(`${key}:${instance}`)!;

/** Creates the counter of an orderer unless it has one, starts it, and returns its entry for a channel. */
export async function provideCounter(
  folder: string,
  id: number,
  channel: string,
  create: (folder: string) => Promise<unknown> = createCounter,
): Promise<CounterEntry> {
  if (!hasCounter(folder)) {
    await stopCounter(folder);
    await create(folder);
    console.error(`Created counter ${id} in ${folder}.`);
  }
  launchCounter(folder, id, true);
  for (const deadline = performance.now() + startTimeoutMs; ; await sleep(20)) {
    try {
      return toCounterEntry(
        await askCounter(defaultSocketOf(folder), channel, { kind: 'identify' }),
      );
    } catch (error) {
      const stopped = describeStoppedCounter(folder, id);
      if (stopped === undefined && performance.now() < deadline) continue;
      const problem = stopped ?? `Counter ${id}: ${(error as Error).message}.`;
      throw new Failure('failed', `${problem}\nThe channel was not changed.`);
    }
  }
}
