/** Checks that enough orderers of a network are ready for a change of its channels. */
import { setTimeout as sleep } from 'node:timers/promises';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { describeState, isReady } from '../supervisor/orderer-state.ts';
import { Failure } from '../terminal/failure.ts';
import { type FabricNetwork, findConsenterOf } from './home.ts';
import { type ChannelAccess, fetchConfig } from './orderer-client.ts';
import { fetchFabricState, superviseFabric } from './orderers.ts';

/** After a config block or the loss of the primary, no orderer is ready for a moment. */
const settleTimeoutMs = 10_000;

type Change = 'removed' | 'replaced';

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

export function requireOthers({ orderers }: FabricNetwork, change: Change): void {
  if (orderers.length > 1) return;
  throw new Failure(
    'failed',
    `The only orderer of a network cannot be ${change}: no other one has the chain.`,
  );
}

/** Throws a Failure unless the channel goes on ordering when orderer `id` is stopped for this change. */
export async function requireQuorumWithout(
  network: FabricNetwork,
  id: number,
  access: ChannelAccess,
  change: Change,
): Promise<void> {
  const config = await fetchConfig(access);
  const { faultModel, consenters } = config;
  const others = network.orderers.filter((other) => other !== id);
  // Consenters that the network does not know cannot be asked here, and are taken to vote.
  const unknownCount =
    consenters.length -
    network.orderers.filter((each) => findConsenterOf(network, each, config)).length;
  const { quorum } =
    change === 'removed' ? faultModelOf(faultModel.name, others.length + unknownCount) : faultModel;
  const needed = quorum - unknownCount;
  for (const deadline = performance.now() + settleTimeoutMs; ; await sleep(100)) {
    const states = await Promise.all(
      others.map((other) => fetchFabricState(network, other, access.channel)),
    );
    const running = states.filter(
      ({ height, lacksCounter }) => height !== undefined && !lacksCounter,
    );
    const voting = running.filter(isReady);
    if (voting.length >= needed) return;
    if (running.length >= needed && performance.now() < deadline) continue;
    const advice =
      others.length < needed
        ? 'Run `verbatim fabric orderer add` first.'
        : 'Start the others first, with their counters if they have any.';
    const problem = `Orderer ${id} was not ${change}: ${voting.length + unknownCount} of the other orderers can vote, and the quorum is ${quorum}. ${advice}`;
    const causes = states.flatMap((state, index) =>
      isReady(state) ? [] : describeState(others[index]!, state),
    );
    throw new Failure('failed', [problem, ...causes].join('\n'));
  }
}
