/** Builds the config update that gives a Fabric channel another fault model, by the checks of `channel/fault-model.ts`. */

import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { isSameCounter } from '../../ledger/counters.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { type CounterHolder, hasSameKey, type NamedCounters } from '../channel/counters.ts';
import { checkMembersInModel, type ModelOrderer, membersInModel } from '../channel/fault-model.ts';
import { waitOut } from '../terminal/progress.ts';
import { switchFaultModel } from './change-consenters.ts';
import type { ConsenterChange } from './config-update.ts';
import type { ConfigInForce } from './orderer-client.ts';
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
        `A restart has replaced this counter of consenter ${id}. To use it again, first give it another instance with \`verbatim server counter renew --channel ${config.channel}\`.`,
      );
    });
  return switchFaultModel(config, { name, counters });
}
