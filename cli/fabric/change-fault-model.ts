/**
 * Gives a running channel another fault model. An orderer that does not know the model, or has another
 * counter than the config lists, cannot vote afterwards. If the others are no quorum, the channel cannot
 * even order the update that would undo the change. So each orderer is asked first.
 */

import { toHex } from '../../base/text.ts';
import { type CounterEntry, isSameCounter, parseCounter } from '../../ledger/counters.ts';
import type { StatedFaultModel } from '../../ledger/fabric/fault-model-policy.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { findConsenter } from '../channel/administration.ts';
import { Failure } from '../terminal/failure.ts';
import { waitOut } from '../terminal/progress.ts';
import { switchFaultModel } from './change-consenters.ts';
import type { ConsenterChange } from './config-update.ts';
import type { ConfigInForce } from './orderer-client.ts';
import type { ChannelState, ParticipationClient } from './participation.ts';

/** By the number of the consenter. */
export type NamedCounters = ReadonlyMap<number, CounterEntry>;

/** Time for an orderer to connect to a counter that was started just now. */
export const connectTimeoutMs = 5_000;

/** The counter that an orderer has for a channel at present; undefined if it reaches none. */
export const runningCounter = ({ counter }: ChannelState): CounterEntry | undefined =>
  counter && parseCounter(`${counter.key}:${counter.instance}`);

/** The model with a counter for each consenter, if it needs them: a named one, or else that in force. */
export function stateFaultModel(
  { consenters, countersInForce }: ConfigInForce,
  name: FaultModelName,
  named: NamedCounters = new Map(),
): StatedFaultModel {
  if (name !== 'hybrid') {
    if (named.size === 0) return { name, counters: [] };
    throw new Failure('usage', `The fault model ${name} has no counters. Leave out --counter.`);
  }
  for (const id of named.keys()) findConsenter({ consenters }, id);
  const counters = consenters.map(({ id, host, port }, position) => {
    const chosen = named.get(id) ?? countersInForce[position];
    if (chosen !== undefined) return chosen;
    throw new Failure(
      'usage',
      `Name the counter of the orderer at ${host}:${port} with --counter ${id}=<key>:<instance>.`,
    );
  });
  return { name, counters };
}

/**
 * The change to `model`, once all consenters are found among `orderers` and can vote in it. Only the
 * keys of its counters are the administrator's choice: each instance is the one that the orderer reports,
 * because a wrong one harms only that orderer. Throws a Failure that names each problem.
 */
export async function createModelChange(
  config: ConfigInForce,
  orderers: readonly ParticipationClient[],
  model: StatedFaultModel,
  timeoutMs = model.name === 'hybrid' ? connectTimeoutMs : 0,
): Promise<ConsenterChange> {
  let states: (ChannelState | undefined)[] = [];
  const problem = await waitOut(timeoutMs, async () => {
    const answers = await Promise.allSettled(orderers.map((each) => each.state(config.channel)));
    const reported = answers.map((each) => (each.status === 'fulfilled' ? each.value : undefined));
    states = config.consenters.map(({ id }) => reported.find((state) => state?.consenter === id));
    const problems = config.consenters.flatMap(({ host, port }, position) => {
      const text = findProblem(states[position], model.counters[position]);
      return text === undefined ? [] : `The orderer at ${host}:${port} ${text}.`;
    });
    const errors = answers.flatMap((each) =>
      each.status === 'rejected' ? each.reason.message : [],
    );
    return problems.length === 0 ? undefined : [...problems, ...errors].join('\n  ');
  });
  if (problem !== undefined)
    throw new Failure('failed', `The fault model was not changed to ${model.name}:\n  ${problem}`);
  const counters = model.counters.map((named, position) => {
    // A counter in force gets its present instance in force by itself.
    const inForce = config.countersInForce[position];
    if (inForce !== undefined && equalBytes(inForce.key, named.key)) return inForce;
    const state = states[position];
    return (state && runningCounter(state)) ?? named;
  });
  return createUncheckedChange(config, { name: model.name, counters });
}

/**
 * The change that puts the counters of `model` in force. One that is in force keeps its entry in the
 * policy, even if that has another key: orderers count each changed entry as a consenter that cannot vote.
 */
export function createUncheckedChange(
  config: ConfigInForce,
  model: StatedFaultModel,
): ConsenterChange {
  const counters = model.counters.map((wanted, position) => {
    const { id, counter: listed } = config.consenters[position]!;
    const inForce = config.countersInForce[position];
    if (listed === undefined || inForce === undefined) return wanted;
    if (isSameCounter(wanted, inForce)) return listed;
    if (!isSameCounter(wanted, listed) || equalBytes(wanted.key, inForce.key)) return wanted;
    throw new Failure(
      'failed',
      `A restart has replaced this counter of consenter ${id}. To use it again, first give it another instance with \`verbatim counter renew --channel ${config.channel}\`.`,
    );
  });
  return switchFaultModel(config, { name: model.name, counters });
}

function findProblem(
  state: ChannelState | undefined,
  named: CounterEntry | undefined,
): string | undefined {
  if (state === undefined) return 'has not reported its state, and all must';
  if (state.faultModel === undefined) return 'runs a version without fault models: upgrade it';
  if (named === undefined) return undefined;
  const running = runningCounter(state);
  if (running === undefined)
    return `has no counter: ${state.counter?.problem ?? 'none listens at Verbatim.Counter.Socket'}`;
  if (equalBytes(running.key, named.key)) return undefined;
  return `has a counter with the key ${toHex(running.key)}, and not ${toHex(named.key)}`;
}
