/**
 * The checks before a running channel gets another fault model or other counters, for both kinds of network. An
 * orderer that does not know the model, or has another counter than the config lists, cannot vote afterwards. If the
 * others are no quorum, the channel cannot even order the update that would undo the change.
 */

import { Failure } from '../../base/failure.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { requireVersions, type VersionReport } from '../network/versions.ts';
import {
  type CounterHolder,
  type CounterSource,
  hasSameKey,
  type NamedCounters,
  requireNamedMembers,
  withNamedCounters,
  withRunningCounters,
} from './counters.ts';

/** A consenter that responds. */
export type ModelOrderer = CounterSource & { readonly report: VersionReport };

/** The members with the counters that they need in this model: the named ones, or else those in force. */
export function membersInModel<Member extends CounterHolder>(
  members: readonly Member[],
  model: FaultModelName,
  named: NamedCounters,
): Member[] {
  requireNamedMembers(members, named);
  if (model === 'hybrid') return withNamedCounters(members, named);
  if (named.size === 0) return members.map((member) => ({ ...member, counter: undefined }));
  throw new Failure('usage', `The fault model ${model} has no counters. Leave out --counter.`);
}

/**
 * As `membersInModel`, but throws a Failure if one of `orderers` could not vote after the change, or a new counter
 * cannot be checked. A member whose counter keeps its key is returned unchanged: if only the instance is new, its
 * orderer requests the config that lists it.
 */
export async function checkMembersInModel<Member extends CounterHolder>(
  members: readonly Member[],
  model: FaultModelName,
  named: NamedCounters,
  orderers: readonly ModelOrderer[],
): Promise<Member[]> {
  const next = membersInModel(members, model, named);
  requireVersions(
    orderers.map(({ report }) => report),
    'faultModel',
  );
  if (model !== 'hybrid') return next;
  const isNew = (index: number): boolean =>
    !hasSameKey(members[index]!.counter, next[index]!.counter);
  const silent = next.filter(
    ({ id }, index) => isNew(index) && !orderers.some((found) => found.id === id),
  );
  if (silent.length > 0)
    throw new Failure(
      'unreachable',
      `The orderers ${silent.map(({ id }) => id).join(', ')} do not respond, so their counters cannot be checked. Start them. The channel was not changed.`,
    );
  const running = await withRunningCounters(next, orderers);
  return members.map((member, index) => (isNew(index) ? running[index]! : member));
}
