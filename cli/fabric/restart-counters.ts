/** The counters that the restart block of a `hybrid` Fabric channel lists, by the rules of `channel/counters.ts`. */

import { Failure } from '../../base/failure.ts';
import { hasCounter } from '../../counter/process/folder.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import {
  adviseNaming,
  hasSameKey,
  type NamedCounters,
  waitForCounter,
} from '../channel/counters.ts';
import { provideLocalCounter, recordCounter } from './counters.ts';
import { counterFolder, type FabricNetwork, findConsenterOf } from './home.ts';
import { participationClient } from './orderers.ts';
import { counterSourceOf } from './participation.ts';

/**
 * Creates and starts the counters that these orderers on this machine lack in a `hybrid` channel. Returns
 * all that a command has created, because an earlier run may have ended before its restart.
 */
export async function provideRestartCounters(
  network: FabricNetwork,
  ids: readonly number[],
  channel: string,
): Promise<NamedCounters> {
  const named = new Map<number, CounterEntry>();
  const provide = async (id: number): Promise<void> => {
    const client = participationClient(network, id);
    const state = await client.state(channel);
    if (state?.faultModel?.name !== 'hybrid' || state.consenter === 0) return;
    // The operator runs this counter from another folder, for example under another user.
    const folder = counterFolder(network.home, id);
    if (state.counter?.isReachable && state.counter.problem === undefined && !hasCounter(folder))
      return;
    const { counter, isOwn } = await provideLocalCounter(network, id, channel);
    if (isOwn) named.set(state.consenter, counter);
    // If the counter stays out of reach, the restart reports that.
    await waitForCounter(counterSourceOf(client, channel, state.consenter));
  };
  await Promise.all(ids.map(provide));
  return named;
}

/** Records the named counters of this network's orderers, whose numbers as consenters may be others. */
export async function recordRestartCounters(
  network: FabricNetwork,
  configBlock: Uint8Array,
  named: NamedCounters = new Map(),
): Promise<void> {
  const config = fabricConfigOfBlock(nodeCrypto, configBlock);
  for (const id of network.orderers) {
    const consenter = findConsenterOf(network, id, config);
    const counter = consenter?.counter && named.get(consenter.id);
    if (counter) await recordCounter(network, id, counter);
  }
}

/** Throws a Failure if a block that another operator began has other keys than `chosen`. */
export function requireChosenKeys(block: Uint8Array, chosen: readonly CounterEntry[]): void {
  if (chosen.length === 0) return;
  for (const [position, { id, counter }] of readConsenters(block).entries()) {
    if (!counter || !chosen[position] || hasSameKey(counter, chosen[position])) continue;
    throw new Failure(
      'failed',
      `The restart block lists a counter with another key than expected for consenter ${id}. ${adviseNaming(counter, `--counter ${id}=`)}`,
    );
  }
}

function readConsenters(block: Uint8Array) {
  try {
    return channelConfig(nodeCrypto, block).consenters;
  } catch (error) {
    throw new Failure(
      'configuration',
      `The restart block is invalid: ${(error as Error).message}.`,
    );
  }
}
