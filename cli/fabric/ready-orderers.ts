/** Finds the orderers of a Fabric network that are ready for a change of its channels. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { requireQuorum } from '../channel/quorum-check.ts';
import { describeState, isReady } from '../supervisor/orderer-state.ts';
import { type FabricNetwork, findConsenterOf } from './home.ts';
import { fetchFabricState, superviseFabric } from './orderers.ts';

/** After a config block or the loss of the primary, no orderer is ready for a moment. */
const settleTimeoutMs = 10_000;

/** One of these orderers that is ready. Throws a Failure with the states if there is none. */
export async function findReadyOrderer(
  network: FabricNetwork,
  ids: readonly number[],
): Promise<number> {
  for (const deadline = performance.now() + settleTimeoutMs; ; await sleep(100)) {
    const states = await Promise.all(ids.map((id) => superviseFabric(network).state(id)));
    if (states.some(isReady)) return ids[states.findIndex(isReady)]!;
    const running = states.flatMap((state, index) =>
      state.height === undefined ? [] : describeState(ids[index]!, state),
    );
    if (running.length > 0 && performance.now() < deadline) continue;
    const advice =
      'No orderer is ready. Start them with `verbatim fabric network`. If too many have lost their votes or their counters, continue with `verbatim fabric network restart`.';
    throw new Failure('failed', [advice, ...running].join('\n'));
  }
}

export function requireOthers({ orderers }: FabricNetwork, change: 'removed' | 'replaced'): void {
  if (orderers.length > 1) return;
  throw new Failure(
    'failed',
    `The only orderer of a network cannot be ${change}: no other one has the chain.`,
  );
}

/**
 * Throws a Failure unless a quorum votes on the change from `config` to `next`, and after it. `stopping`: an orderer
 * that is stopped before the change, and replaced by a new one.
 */
export function requireFabricQuorum(
  network: FabricNetwork,
  config: FabricConfig,
  next: FabricConfig,
  stopping?: number,
): Promise<void> {
  const members = network.orderers.filter((id) => findConsenterOf(network, id, config));
  const asked = members.filter((id) => id !== stopping);
  return requireQuorum({
    before: config.faultModel,
    after: next.faultModel,
    timeoutMs: settleTimeoutMs,
    async count() {
      const states = await Promise.all(
        asked.map((id) => fetchFabricState(network, id, config.channel)),
      );
      const notVoting = members.filter(
        (id) => id === stopping || !isReady(states[asked.indexOf(id)]!),
      );
      const causes = states.flatMap((state, index) =>
        isReady(state) ? [] : `${describeState(asked[index]!, state).replace(/\.$/, '')}.`,
      );
      const advice =
        causes.length > 0
          ? 'Start the others first, with their counters if they have any.'
          : 'Run `verbatim fabric orderer add` first.';
      // Consenters of other operators cannot be asked, and count as voters. So does a new orderer, which copies the
      // chain before the change.
      return {
        before: config.consenters.length - notVoting.length,
        after:
          next.consenters.length -
          notVoting.filter((id) => findConsenterOf(network, id, next)).length,
        remedies: [...causes, advice],
      };
    },
  });
}
