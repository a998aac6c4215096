/** Gives Fabric channels another fault model, or replaces lost counters, by the checks of `channel/fault-model.ts`. */

import { Failure } from '../../base/failure.ts';
import { formatAddress, toHex } from '../../base/text.ts';
import { type CounterEntry, isSameCounter } from '../../ledger/counters.ts';
import { countersOf } from '../../ledger/fabric/counters-in-force.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { inEach } from '../channel/config-change.ts';
import {
  type CounterHolder,
  hasSameKey,
  type NamedCounters,
  requireOtherMachines,
} from '../channel/counters.ts';
import { checkMembersInModel, type ModelOrderer, membersInModel } from '../channel/fault-model.ts';
import { requireMember } from '../machine/network-file.ts';
import { waitOut } from '../terminal/progress.ts';
import { type CreateChange, changeConsenters, checkChange } from './change-consenters.ts';
import { openChannels } from './change-orderers.ts';
import type { ConsenterChange } from './config-update.ts';
import { counterAdvice, prepareCounter, provideLocalCounter, recordCounter } from './counters.ts';
import { writeFabricNetwork } from './create-network.ts';
import { counterFolder, type FabricNetwork, findConsenterOf } from './home.ts';
import { type ConfigInForce, fetchConfig, readConfigInForce } from './orderer-client.ts';
import { participationClient } from './orderers.ts';
import { counterSourceOf, type ParticipationClient } from './participation.ts';

/** Time for an orderer that was started just now to report its state. */
const reportTimeoutMs = 5_000;

/** The change to `model`, once all consenters are found among `clients` and can vote in it. */
export async function createModelChange(
  config: ConfigInForce,
  model: FaultModelName,
  named: NamedCounters,
  clients: readonly ParticipationClient[],
): Promise<ConsenterChange> {
  const members = membersInForce(config);
  // Mistakes in the options are reported before any orderer is asked.
  membersInModel(members, model, named);
  const orderers = await findAllConsenters(config, clients);
  return toChange(config, model, await checkMembersInModel(members, model, named, orderers));
}

/** The same without asking the orderers, for an update that their operators check themselves. */
export const createUncheckedChange = (
  config: ConfigInForce,
  model: FaultModelName,
  named: NamedCounters,
): ConsenterChange => toChange(config, model, membersInModel(membersInForce(config), model, named));

const membersInForce = ({ consenters, countersInForce }: ConfigInForce): CounterHolder[] =>
  consenters.map((member, position) => ({ ...member, counter: countersInForce[position] }));

/** All must report: in a channel that other tools made, no other check shows that a quorum votes after the change. */
async function findAllConsenters(
  { channel, consenters }: ConfigInForce,
  clients: readonly ParticipationClient[],
): Promise<ModelOrderer[]> {
  let orderers: ModelOrderer[] = [];
  const problem = await waitOut(reportTimeoutMs, async () => {
    const errors: string[] = [];
    const fetchOrderer = async (client: ParticipationClient): Promise<ModelOrderer[]> => {
      const state = await client.state(channel).catch((error) => void errors.push(error.message));
      if (!state || !consenters.some(({ id }) => id === state.consenter)) return [];
      const self = state.consenter;
      return [{ ...counterSourceOf(client, channel, self), report: { ...state, self } }];
    };
    orderers = (await Promise.all(clients.map(fetchOrderer))).flat();
    const silent = consenters
      .filter(({ id }) => !orderers.some((found) => found.id === id))
      .map((consenter) => `${formatAddress(consenter)} has not reported its state.`);
    return silent.length === 0 ? undefined : [...silent, ...errors].join('\n  ');
  });
  if (problem === undefined) return orderers;
  throw new Failure(
    'failed',
    `The fault model was not changed, because all orderers must be asked first:\n  ${problem}`,
  );
}

/**
 * The change that puts the counters of `members` in force. One that is in force keeps its entry in the
 * policy, even if that has another key: orderers count each changed entry as a consenter that cannot vote.
 */
function toChange(
  config: ConfigInForce,
  name: FaultModelName,
  members: readonly CounterHolder[],
): ConsenterChange {
  const counters = members
    .flatMap(({ counter }) => counter ?? [])
    .map((wanted, position) => {
      const { id, counter: listed } = config.consenters[position]!;
      const inForce = config.countersInForce[position];
      if (listed === undefined || inForce === undefined) return wanted;
      if (isSameCounter(wanted, inForce)) return listed;
      if (!isSameCounter(wanted, listed) || hasSameKey(wanted, inForce)) return wanted;
      throw new Failure(
        'failed',
        `A chain restart has replaced this counter of consenter ${id}. To use it again, first give it another instance with \`verbatim server counter renew --channel ${config.channel}\`.`,
      );
    });
  return { faultModel: { name, counters } };
}

type ModelOptions = {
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

  for (const [id, counter] of typed) await recordCounter(network, id, counter);
  if (only === undefined || only === network.channel)
    await writeFabricNetwork({ ...network, faultModel: name });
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
