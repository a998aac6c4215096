/** The trusted counters of a network on this machine, as its channel configs list them. */

import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { askCounter } from '../../counter/client.ts';
import type { CounterMember } from '../../counter/interface.ts';
import { createCounter, defaultSocketOf, hasCounter } from '../../counter/process/folder.ts';
import { type CounterEntry, parseCounter } from '../../ledger/counters.ts';
import { describeStoppedCounter, launchCounter, stopCounter } from '../supervisor/counters.ts';

/** Time for a counter that was started just now to respond. */
const startTimeoutMs = 30_000;

export const toCounterEntry = ({ key, instance }: CounterMember): CounterEntry =>
  parseCounter(`${key}:${instance}`)!;

/** Creates the counter of an orderer unless it has one, starts it, and returns its entry for a channel. */
export async function provideCounter(
  folder: string,
  id: number,
  channel: string,
): Promise<CounterEntry> {
  if (!hasCounter(folder)) {
    await stopCounter(folder);
    await createCounter(folder);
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
