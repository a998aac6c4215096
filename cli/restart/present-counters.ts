/** Chooses the counters that a restart block lists in the fault model `hybrid`. */
import { type Failure, throwFailures } from '../../base/failure.ts';
import type { AcceptedLosses } from '../../orderer/restart/choose-blocks.ts';
import type { Member } from '../../orderer/restart/operator/survey-types.ts';
import {
  type CounterHolder,
  hasSameKey,
  type NamedCounters,
  requireRunningCounter,
  withNamedCounters,
} from '../channel/counters.ts';

/**
 * Gives each entry the counter that its orderer reports, in the fault model `hybrid`. If an orderer does not report
 * the expected key, its entry stays as it is, because a liar must not stop the restart. Throws a Failure if that
 * happens to more than `tolerated` orderers, or to one with a newly named key, which the operator may have mistyped.
 * Orderers that `--accept-loss` names by number are exempt.
 */
export async function withPresentCounters<Entry extends CounterHolder>(
  entries: readonly Entry[],
  named: NamedCounters,
  members: readonly Member[],
  accepted: AcceptedLosses,
  tolerated = 0,
): Promise<Entry[]> {
  const failures = new Map<number, Failure>();
  const present = await Promise.all(
    withNamedCounters(entries, named).map(async (entry, index) => {
      const member = members.find(({ id }) => id === entry.id);
      if (member === undefined) return entry;
      const fetchCounter = async () =>
        (await member.ask({ kind: 'state' }).catch(() => member)).state?.counter;
      const counter = await requireRunningCounter(
        { ...member, fetchCounter },
        entry.counter!,
      ).catch((error) => {
        if (accepted !== 'all' && accepted.includes(entry.id)) return;
        if (!hasSameKey(entry.counter, entries[index]!.counter)) throw error;
        failures.set(entry.id, error);
      });
      return { ...entry, counter: counter ?? entry.counter };
    }),
  );
  if (failures.size > tolerated) throwFailures([...failures.values()]);
  for (const id of failures.keys())
    console.error(`Orderer ${id} does not report its counter, and will not vote without it.`);
  return present;
}
