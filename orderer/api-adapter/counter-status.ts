/** The trusted counter of this orderer, as the API shows it. */
import type { CounterJson } from '../../api/formats/json-types.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';

export function counterStatus(epochs: EpochManager): CounterJson {
  const { counter, counterProblem, isCounterPending } = epochs;
  const { status } = counter;
  if (status.kind === 'unreachable') return { isReachable: false, problem: status.cause };
  const { key, instance, userId } = status.identity;
  return {
    isReachable: true,
    key,
    instance,
    ...(isCounterPending && { isPending: true }),
    isSameUser: userId !== undefined && userId === process.getuid?.(),
    ...(counterProblem !== undefined && { problem: counterProblem }),
  };
}

/** True if the channel needs a counter, or the orderer has one. */
export function hasCounter({ channel, counter }: EpochManager): boolean {
  return channel.config.faultModel.name === 'hybrid' || counter.status.kind === 'reachable';
}
