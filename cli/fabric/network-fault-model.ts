/** Changes the fault model, or replaces lost counters, in a network that `verbatim fabric network` made. */

import type { CounterEntry } from '../../ledger/counters.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { inEach } from '../members/procedure.ts';
import { provideCounter } from '../network/counters.ts';
import { Failure } from '../terminal/failure.ts';
import { type CreateChange, changeConsenters, checkChange } from './change-consenters.ts';
import { createModelChange, stateFaultModel } from './change-fault-model.ts';
import { findEntry, openChannels } from './change-orderers.ts';
import { counterAdvice, prepareCounter } from './counters.ts';
import { writeFabricNetwork } from './create-network.ts';
import { counterFolder, type FabricNetwork } from './home.ts';
import { fetchConfig } from './orderer-client.ts';
import { participationClient } from './orderers.ts';

export type ModelOptions = {
  /** The only channel to change. */
  readonly channel?: string | undefined;
};

/**
 * Changes the channels that have all orderers of the network, and prints a line for each. The first
 * channel is changed last. If it is `hybrid` already, no change to `hybrid` is unfinished: the command
 * then lists new counters, and leaves the channels with other models alone.
 */
export async function changeFaultModel(
  network: FabricNetwork,
  name: FaultModelName,
  { channel: only }: ModelOptions,
): Promise<void> {
  const channels = await findChannels(network, only);
  const keepsModels = name === 'hybrid' && channels.at(-1)!.before === name;
  const kept = channels.filter(({ before }) => keepsModels && before !== name);
  const changed = channels.filter((channel) => !kept.includes(channel));
  const clients = network.orderers.map((id) => participationClient(network, id));
  const change: CreateChange = async (config) => {
    const named = name === 'hybrid' ? await provideCounters(network, config) : undefined;
    return createModelChange(config, clients, stateFaultModel(config, name, named));
  };
  await inEach(changed, ({ access }) => checkChange(access, change)).catch((error) => {
    if (network.hosts && name === 'hybrid') error.message += counterAdvice(network);
    throw error;
  });
  for (const { name: channel, before } of kept)
    console.log(
      `Channel "${channel}" was ${before}, and stays so. To change it, add --channel ${channel}.`,
    );
  await inEach(changed, async ({ access, before }) => {
    await changeConsenters(access, change);
    console.log(`Channel "${access.channel}" was ${before}, and is ${name}.`);
  });
  const { home, ...options } = network;
  if (only === undefined || only === network.channel)
    await writeFabricNetwork(home, { ...options, faultModel: name });
}

async function findChannels(network: FabricNetwork, only: string | undefined) {
  const all = await openChannels(network);
  const channels = all.filter(({ access }) => only === undefined || access.channel === only);
  if (channels.length === 0) {
    const names = all.map(({ access }) => access.channel).join(', ');
    throw new Failure('usage', `Channels of this network: ${names}. Any other needs --admin.`);
  }
  return Promise.all(
    channels.map(async (each) => ({
      ...each,
      before: (await fetchConfig(each.access)).faultModel.name,
    })),
  );
}

/** Creates the counters that are missing, and starts those on this machine. */
async function provideCounters(network: FabricNetwork, config: FabricConfig) {
  const counters = new Map<number, CounterEntry>();
  for (const id of network.orderers) {
    const [folder, { channel }] = [counterFolder(network.home, id), config];
    const counter = await (network.hosts
      ? prepareCounter(folder, channel, network)
      : provideCounter(folder, id, channel));
    const entry = findEntry(network, id, config);
    if (entry !== undefined) counters.set(entry.id, counter);
  }
  return counters;
}
