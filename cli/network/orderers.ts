/** What the supervisor needs to know about REST orderers: their program, and their state. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isUnusableCounter } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import { reasonOf } from '../../client/transport/request.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { restPorts } from '../machine/addresses.ts';
import { faultModelIn } from '../machine/network-file.ts';
import type { OrdererState } from '../supervisor/orderer-state.ts';
import { Supervisor } from '../supervisor/supervisor.ts';
import { joinChannel, listChannels } from './channels.ts';
import {
  fetchCluster,
  fetchHeight,
  fetchOpening,
  notReadyReasons,
  openingOf,
  requestHealth,
} from './health.ts';
import {
  apiUrl,
  channelFile,
  counterHome,
  findAddedChannels,
  joiningFile,
  type Network,
  ordererHome,
} from './home.ts';
import { findOtherMachine, requireThisMachine } from './other-machines.ts';

/** The program of an orderer. */
export const ordererProgram = join(import.meta.dirname, '../../orderer/main.js');

export function supervise(network: Network): Supervisor {
  const { home } = network;
  return new Supervisor({
    ...network,
    replaceCommand: 'verbatim network replace',
    restartCommand: 'verbatim network restart',
    hasMovablePorts: true,
    folder: (id) => ordererHome(home, id),
    counters: {
      folder: (id) => counterHome(home, id),
      lostAdvice:
        '`verbatim network settings faultModel=hybrid` lists a new counter in its place. If too few orderers are left to vote on that, `verbatim network restart` does.',
    },
    ports: restPorts,
    program: (id, environment) => ({
      args: [ordererProgram, '--home', ordererHome(home, id)],
      environment,
    }),
    findLaunchFailure: (id) => findLaunchFailure(network, id),
    fetchState: (id) => fetchNetworkState(home, id, apiUrl(network, id)),
    async join(id) {
      for (const name of findAddedChannels(home))
        await joinChannel(apiUrl(network, id), id, readStoredFile(channelFile(home, name)));
    },
  });
}

async function findLaunchFailure(network: Network, id: number): Promise<Failure | undefined> {
  await requireThisMachine(network);
  const { home, orderers } = network;
  const lost = orderers.filter((id) => !existsSync(ordererHome(home, id)));
  if (lost.includes(id)) {
    if (orderers.length - lost.length >= faultModelIn(network).quorum) return undefined;
    return new Failure(
      'configuration',
      `The folders of the orderers ${lost.join(', ')} are missing, and the others are no quorum. If they are lost for good, \`verbatim network restart --replace ${lost.join(' ')}\` continues with new ones, and gives up the blocks that only the lost ones had.`,
    );
  }
  const address = await findOtherMachine(network, id);
  if (address === undefined) return undefined;
  // If the orderer were started here as well, it would begin a second chain with its key.
  return new Failure(
    'configuration',
    `Orderer ${id} runs on another machine, ${address}, as an orderer.json in ${home} says. Move ${ordererHome(home, id)} out of that folder, and keep it until the orderer works there. \`VERBATIM_API=<its API> verbatim status\` shows it from here.`,
  );
}

/** The state of orderer `id` in the channel at `url`. `isJoining`: its addition is unfinished. */
export async function fetchChannelState(
  url: string,
  id: number,
  isJoining = false,
): Promise<OrdererState> {
  const [health, height] = await Promise.all([
    requestHealth(url).catch(reasonOf),
    fetchHeight(url),
  ]);
  if (typeof health === 'string') return { state: 'unreachable', why: `no response: ${health}` };
  const why = notReadyReasons(health);
  if (health.status === 'pass') return { state: 'ready', why, height };
  const { history, consenter, counter, quorum, recovering } = health.checks;
  const isRecovering = recovering?.status === 'fail';
  const lacksCounter = counter?.status === 'fail';
  // It may reach a counter that the config does not let it use.
  const cluster =
    lacksCounter && !isRecovering ? await fetchCluster(url).catch(() => undefined) : undefined;
  let deadEnd: string | undefined;
  if (isJoining && consenter?.status === 'fail')
    deadEnd = `Orderer ${id} is not in the channel config yet, because \`verbatim network replace ${id}\` was interrupted. Run it again.`;
  if (history?.status === 'fail')
    deadEnd = `Orderer ${id} takes no part in the order: ${history.hint}.`;
  return {
    state: isRecovering ? 'recovering' : 'not ready',
    why,
    height,
    ...openingOf(health),
    deadEnd,
    lacksCounter,
    needsConfig: isUnusableCounter(cluster?.counter),
    needsRestart: quorum?.needsRestart === true,
  };
}

/** Limits the channels whose causes one line names. */
const namedChannelsMax = 3;

/** An orderer is ready if it is so in the first channel, and in those that were added in `home`. */
export async function fetchNetworkState(
  home: string,
  id: number,
  url: string,
  isJoining = existsSync(joiningFile(ordererHome(home, id))),
): Promise<OrdererState> {
  const first = await fetchChannelState(url, id, isJoining);
  const added = findAddedChannels(home);
  if (added.length === 0 || first.state === 'unreachable' || first.isOpening) return first;
  const joined = await listChannels(url).catch(() => undefined);
  if (joined === undefined)
    return { ...first, state: 'not ready', why: 'it does not list its channels' };
  const missing = added.find((name) => !joined.some((channel) => channel.name === name));
  if (missing !== undefined) {
    const why = `channel ${missing}: not joined; \`verbatim network channels add ${missing}\` joins it`;
    return { ...first, state: 'not joined', why };
  }
  const others = joined.filter(({ name }) => added.includes(name));
  const reasons = others
    .filter(({ ready }) => !ready)
    .map(({ name, notReady }) => `channel ${name}: ${notReady.join(' ')}`);
  if (reasons.length > namedChannelsMax) {
    const more = reasons.splice(namedChannelsMax).length;
    reasons.push(`and ${more} more, which \`verbatim network channels list\` names`);
  }
  return {
    ...first,
    ...(await fetchOpening(url, others)),
    ...(reasons.length > 0 && first.state === 'ready' && { state: 'not ready' }),
    needsRestart: [first, ...others].some(({ needsRestart }) => needsRestart === true),
    why: [first.why, ...reasons].filter(Boolean).join(', '),
    height: others.reduce((sum, { height }) => sum + Number(height), first.height ?? 0),
  };
}
