/** Changes the fault model, or replaces lost counters, in a network that `verbatim fabric network` made. */

import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { countersOf } from '../../ledger/fabric/counters-in-force.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { inEach } from '../channel/config-change.ts';
import { type NamedCounters, requireOtherMachines } from '../channel/counters.ts';
import { requireMember } from '../machine/orderer-ids.ts';
import { type CreateChange, changeConsenters, checkChange } from './change-consenters.ts';
import { createModelChange } from './change-fault-model.ts';
import { openChannels } from './change-orderers.ts';
import { counterAdvice, prepareCounter, provideLocalCounter, recordCounter } from './counters.ts';
import { writeFabricNetwork } from './create-network.ts';
import { counterFolder, type FabricNetwork, findConsenterOf } from './home.ts';
import { type ConfigInForce, fetchConfig, readConfigInForce } from './orderer-client.ts';
import { participationClient } from './orderers.ts';

export type ModelOptions = {
  /** The only channel to change. */
  readonly channel?: string | undefined;
  /** Counters that were created on other machines, by the number of the orderer. */
  readonly counter?: NamedCounters | undefined;
};

/**
 * Changes the channels that have all orderers of the network, and prints a line for each. The first
 * channel is changed last, so an earlier change to `hybrid` is complete if that channel has this model. The
 * command then only lists new counters, and does not change the channels that have other models.
 */
export async function changeFaultModel(
  network: FabricNetwork,
  name: FaultModelName,
  { channel: only, counter: typed = new Map() }: ModelOptions,
): Promise<void> {
  for (const id of typed.keys()) requireMember(network, id);
  requireOtherMachines(network.hosts === undefined, typed);
  const channels = await findChannels(network, only);
  const keepsModels = name === 'hybrid' && channels.at(-1)!.before === name;
  const kept = channels.filter(({ before }) => keepsModels && before !== name);
  const changed = channels.filter((channel) => !kept.includes(channel));
  const clients = network.orderers.map((id) => participationClient(network, id));
  const change: CreateChange = async (config) => {
    const named = name === 'hybrid' ? await provideCounters(network, config, typed) : typed;
    const checked = await createModelChange(config, name, named, clients);
    if (name === 'hybrid') await requireSameCounters(network, config);
    return checked;
  };
  await inEach(changed, ({ access }) => checkChange(access, change)).catch((error) => {
    if (network.hosts && name === 'hybrid' && !keepsModels) error.message += counterAdvice(network);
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
  for (const [id, counter] of typed) await recordCounter(network, id, counter);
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

/**
 * On this machine, creates the counters that are missing, and starts all. On others, a counter in force
 * stays unless another one is typed: a missing folder here does not mean that it is lost.
 */
async function provideCounters(
  network: FabricNetwork,
  config: ConfigInForce,
  typed: NamedCounters,
) {
  const counters = new Map<number, CounterEntry>();
  for (const id of network.orderers) {
    const [folder, { channel }] = [counterFolder(network.home, id), config];
    const consenter = findConsenterOf(network, id, config);
    if (consenter === undefined) continue;
    if (!network.hosts)
      counters.set(consenter.id, (await provideLocalCounter(network, id, channel)).counter);
    else if (typed.has(id) || consenter.counter === undefined)
      counters.set(consenter.id, typed.get(id) ?? (await prepareCounter(folder, channel, network)));
  }
  return counters;
}

/** Throws a Failure unless every orderer has the same keys of counters in its config. Other changes need only some witnesses. */
export async function requireSameCounters(network: FabricNetwork, config: ConfigInForce) {
  const describe = (each: ConfigInForce): string =>
    [...countersOf(each), ...each.countersInForce].map(({ key }) => toHex(key)).join();
  for (const id of network.orderers.filter((id) => findConsenterOf(network, id, config))) {
    const client = participationClient(network, id);
    const other = readConfigInForce(await client.configBlock(config.channel));
    if (describe(other) === describe(config)) continue;
    throw new Failure(
      'failed',
      `The orderers disagree on the counters of the channel, as seen at ${client.address}. Run the same command again when all have the newest config.`,
    );
  }
}
