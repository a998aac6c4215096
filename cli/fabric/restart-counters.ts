/**
 * The counters that the restart block of a `hybrid` channel lists. Instances are taken from the
 * orderers. Another key counts only if the operator names it, or a command has created it here: a
 * subverted orderer would report a key that it holds itself, and could then vote twice.
 */

import { toHex } from '../../base/text.ts';
import { hasCounter } from '../../counter/process/folder.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { type CounterEntry, formatCounter } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { Failure } from '../terminal/failure.ts';
import { waitOut } from '../terminal/progress.ts';
import { connectTimeoutMs, type NamedCounters, runningCounter } from './change-fault-model.ts';
import { provideLocalCounter, recordCounter } from './counters.ts';
import { counterFolder, type FabricNetwork, findConsenterOf } from './home.ts';
import { participationClient } from './orderers.ts';
import type { ChannelState } from './participation.ts';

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
    // `chooseCounters` reports a counter that stays out of reach.
    await waitOut(connectTimeoutMs, async () => {
      const { key, isPending } = (await client.state(channel))?.counter ?? {};
      return key === toHex(counter.key) && !isPending ? undefined : 'It is not connected.';
    });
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

/** One for each consenter under this config block. Empty unless the fault model is `hybrid`. */
export function chooseCounters(
  configBlock: Uint8Array,
  states: readonly ChannelState[],
  named: NamedCounters,
): CounterEntry[] {
  return channelConfig(nodeCrypto, configBlock).consenters.flatMap(({ id, counter: inForce }) => {
    if (inForce === undefined) return [];
    const expected = named.get(id) ?? inForce;
    const state = states.find(({ consenter }) => consenter === id);
    if (state === undefined) return expected;
    if (state.counter?.isPending)
      throw new Failure(
        'failed',
        `The counter of consenter ${id} is opening an epoch, or drawing a new instance. Run the same command again.`,
      );
    const running = runningCounter(state);
    if (running === undefined)
      throw new Failure(
        'failed',
        `Consenter ${id} cannot vote: ${state.counter?.problem}. Start its counter. If that is lost, create and start a new one on its machine (docs/counter.md), and add --counter ${id}=<key>:<instance>.`,
      );
    if (!equalBytes(running.key, expected.key)) throw otherKey(id, running);
    return running;
  });
}

/** Throws a Failure if a block that another operator began has other keys than `chosen`. */
export function requireChosenKeys(block: Uint8Array, chosen: readonly CounterEntry[]): void {
  if (chosen.length === 0) return;
  for (const [position, { id, counter }] of readConsenters(block).entries()) {
    const key = chosen[position]?.key;
    if (counter && key && !equalBytes(counter.key, key)) throw otherKey(id, counter);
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

const otherKey = (id: number, counter: CounterEntry): Failure =>
  new Failure(
    'failed',
    `Consenter ${id} has a counter with another key than expected. If \`verbatim counter show\` on its machine prints this key, add --counter ${id}=${formatCounter(counter)}`,
  );
