/** Prepares a change of the fault model of a running channel. */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { describeTolerance, type FaultModel } from '../../ledger/fault-model.ts';
import { findResponders } from '../client/installations.ts';
import { Failure } from '../terminal/failure.ts';
import type { Administration } from './administration.ts';
import { findAdministrator } from './config-change.ts';
import {
  hasSameKey,
  type NamedCounters,
  nameCounters,
  withNamedCounters,
  withRunningCounters,
} from './counters.ts';

/**
 * The consenters for the fault model `hybrid`. Undefined if the config lists their counters already: a
 * counter that has only a new instance is listed by the restart request of its orderer.
 */
export async function listCounters(
  { urls, local, adminKey }: Administration,
  config: ChannelConfig,
  typed: NamedCounters | undefined,
): Promise<ConsenterEntry[] | undefined> {
  // Before a counter is created.
  findAdministrator(config, adminKey);
  const { consenters } = config;
  const named = withNamedCounters(consenters, await nameCounters(local, config, typed));
  const isNew = (index: number): boolean =>
    !hasSameKey(consenters[index]!.counter, named[index]!.counter);
  const responders = await findResponders(urls, consenters);
  const silent = named.filter(
    ({ id }, index) => isNew(index) && !responders.some((found) => found.id === id),
  );
  if (silent.length > 0)
    throw new Failure(
      'unreachable',
      `The orderers ${silent.map(({ id }) => id).join(', ')} do not respond, so their counters cannot be checked. Start them. The channel was not changed.`,
    );
  const running = await withRunningCounters(named, responders);
  if (!consenters.some((_, index) => isNew(index))) return undefined;
  return consenters.map((member, index) => (isNew(index) ? running[index]! : member));
}

/** Lines about the counters that a change within `hybrid` has replaced. */
export function describeNewCounters(before: ChannelConfig, after: ChannelConfig): string[] {
  return after.consenters.flatMap(({ id, counter }) => {
    const previous = before.consenters.find((member) => member.id === id)?.counter;
    const isReplaced = previous && counter && !hasSameKey(previous, counter);
    return isReplaced ? [`The config lists a new counter for orderer ${id}.`] : [];
  });
}

/** What the channel tolerated before a change of its fault model, and what it tolerates after it. */
export function describeModelChange(before: FaultModel, after: FaultModel): string {
  const line = (label: string, model: FaultModel): string =>
    `${label} ${model.name}. ${describeTolerance(model)}`;
  const lines = [line('Before:', before), line('After: ', after)];
  if (after.f === 0 && before.f > 0)
    lines.push('With 4 orderers it would tolerate one: `verbatim network add` adds an orderer.');
  return lines.join('\n');
}
