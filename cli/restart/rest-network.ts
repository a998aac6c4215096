/**
 * `verbatim network restart`: the steps of `procedure.ts` that are special to a REST network. The administrator signs
 * the restart block, which may also replace lost orderers by new ones.
 */
import { readdirSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import {
  type Administration,
  findConsenter,
  type Survey,
  surveyNetwork,
} from '../channel/administration.ts';
import { fetchConfig, findAdministrator } from '../channel/config-change.ts';
import {
  isHybrid,
  type NamedCounters,
  withNamedCounters,
  withRunningCounters,
} from '../channel/counters.ts';
import { fetchConfigs, fetchFurtherChannels } from '../channel/network-channels.ts';
import { counterSourceOf, nameCounters } from '../channel/rest-counters.ts';
import { describeMissingKey, holdsKey } from '../client/installations.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { unitHome, unitName } from '../machine/unit.ts';
import { recordAddresses, recordMembers } from '../members/addresses.ts';
import { isListed, memberChannels } from '../members/consenter-change.ts';
import {
  createJoiningFolder,
  endJoining,
  type JoiningOrderer,
  readJoining,
} from '../members/joining-folder.ts';
import { changeEntry, inEach } from '../members/procedure.ts';
import { stepsForOthers, stepsToInstall } from '../members/remote-join.ts';
import { layoutOf, listSteps, step } from '../members/remote-steps.ts';
import { channelUrl, type Network, ordererHome } from '../network/home.ts';
import { readNewestConfig } from '../network/newest-config.ts';
import { fetchChannelState, supervise } from '../network/orderers.ts';
import { waitForState } from '../supervisor/orderer-state.ts';
import { Failure } from '../terminal/failure.ts';
import {
  type ChannelToRestart,
  type RestartConsent,
  refusalTimeoutMs,
  restartChannels,
  type Standstill,
} from './procedure.ts';
import {
  type ChainEnd,
  createRestartBlock,
  findChainEnd,
  handOver,
  preferSigned,
  type Survivor,
} from './rest-block.ts';
import { restartPeerOf } from './rest-journals.ts';
import { SignedRestart } from './signed-restart.ts';
import { findSurvivors, waitForChannels } from './survivors.ts';

/** An orderer reads this file in its folder when it starts. */
const restartFile = 'restart.block';

export type RestartOptions = RestartConsent & {
  /** Orderers to replace by new ones, which copy the chain from the others. */
  readonly lost: readonly number[];
  /** New counters on other machines. */
  readonly counters?: NamedCounters | undefined;
};

/** `name`: undefined for the first channel. */
type StoppedChannel = ChainEnd & {
  readonly name: string | undefined;
  readonly survivors: Survivor[];
};

type StoppedNetwork = {
  readonly survey: Survey;
  /** The names of all channels beside the first. */
  readonly further: readonly string[];
  readonly stopped: readonly StoppedChannel[];
  readonly named: NamedCounters;
};

export async function restartNetwork(
  administration: Administration,
  options: RestartOptions,
): Promise<string> {
  const result = await restartChannels({
    ...options,
    lostOption: '--replace',
    print: console.error,
    findStandstill: () => findStandstill(administration, options),
  });
  if (result !== undefined) return result;
  throw new Failure(
    'failed',
    'A quorum of the orderers is voting: there is nothing to restart. `verbatim network replace` replaces an orderer.',
  );
}

async function findStandstill(
  administration: Administration,
  options: RestartOptions,
): Promise<Standstill | undefined> {
  const { lost, counters } = options;
  const survivors = await findSurvivors(administration, lost);
  const left = { ...administration, urls: survivors.map(({ url }) => url) };
  const earlier = await surveyNetwork(left);
  const further = await fetchFurtherChannels(earlier);
  await waitForChannels(survivors, further);
  const configs = await fetchConfigs(earlier, further);
  const named = await requireCounters(administration.local, configs, survivors, counters);
  const stopped = await findStoppedChannels(configs, survivors);
  if (stopped.length === 0) return undefined;
  // The survivors may have fetched a newer config during that wait.
  const survey = await surveyNetwork(left);
  requireKeys(survey, survivors);
  return {
    channels: await Promise.all(
      stopped.map((channel) => toChannelToRestart(survey, channel, lost)),
    ),
    risks: describeLostOrderers(survey, lost, configs.some(isHybrid) ? named : undefined),
    appendRestartBlocks: () => appendRestartBlocks({ survey, further, stopped, named }, options),
  };
}

async function toChannelToRestart(
  { home, local, adminKey }: Survey,
  { name, number, tip, survivors }: StoppedChannel,
  lost: readonly number[],
): Promise<ChannelToRestart> {
  const config = await fetchConfig(survivors.map(({ url }) => url));
  const { signer } = findAdministrator(config, adminKey);
  // If an interrupted command has signed the restart block, no voted block may be kept in its place.
  const isSigned = new SignedRestart(home, name).find(tip) !== undefined;
  const inChannel = (folder: string) => (name ? join(folder, 'channels', name) : folder);
  const ordererFolders = (local ? readdirSync(home) : []).filter((each) =>
    /^orderer\d+((\.\d+)?\.old)?$/.test(each),
  );
  return {
    config,
    height: number,
    peers: isSigned ? [] : survivors.map((each) => restartPeerOf(each, signer, config.hash)),
    folders: ordererFolders.map((each) => inChannel(join(home, each))),
    lost: (local ? lost : []).map((id) => ({
      id,
      consenter: id,
      folder: inChannel(ordererHome(home, id)),
    })),
    recordedConfig: readNewestConfig(home, config.channel),
  };
}

/** `named`: undefined unless a channel has the fault model `hybrid`. */
function describeLostOrderers(
  { responders }: Survey,
  lost: readonly number[],
  named: NamedCounters | undefined,
): string[] {
  if (lost.length === 0) return [];
  const risks = [
    `If the orderers ${lost.join(', ')} continue elsewhere, there will be two chains.`,
  ];
  for (const { id } of responders)
    if (lost.includes(id)) risks.push(`Orderer ${id} is named as lost, but is running.`);
  const unnamed = named ? lost.filter((id) => !named.has(id)) : [];
  if (unnamed.length > 0)
    risks.push(
      `The orderers ${unnamed.join(', ')} keep the counters that the config lists. If those are lost, too, name new ones with --counter.`,
    );
  return risks;
}

/** Returns the result, with the steps that are left for other machines. */
async function appendRestartBlocks(
  { survey, further, stopped, named }: StoppedNetwork,
  { lost, counters }: RestartOptions,
): Promise<string> {
  const { home, local, adminKey } = survey;
  // A restore may have undone changes of the members, or of the fault model.
  await recordMembers(survey);
  const joining: JoiningOrderer[] = [];
  for (const id of lost) joining.push(await prepareReplacement(survey, id, stopped));
  const members = joining.map(({ member }) => ({ ...member, counter: named.get(member.id) }));
  for (const member of members) {
    const channels = memberChannels(survey, further, member.id, true);
    const ordering = channels.filter(
      ({ name }) => !stopped.some((channel) => channel.name === name),
    );
    await changeEntry(ordering, member);
  }
  const { signer } = findAdministrator(survey.config, adminKey);
  const steps: string[] = [];
  await inEach(stopped, async ({ name, survivors, ...end }) => {
    const record = new SignedRestart(home, name);
    const wanted = await createRestartBlock(survey, survivors, end, members, counters);
    const block = await preferSigned(survivors, end, record, wanted);
    if (await handOver(survivors, signer, block, record, refusalTimeoutMs)) return;
    if (name !== undefined)
      throw new Failure(
        'failed',
        'An orderer does not accept the block: this command needs the role operator.',
      );
    await record.remember(block);
    steps.push(...(await handOverAsFile(survey, survivors, block)));
  });

  const blocks = stopped.map(({ name, number }) =>
    name ? `block ${number} of channel "${name}"` : `block ${number}`,
  );
  const result = `Ordering continues with ${blocks.join(', ')}`;
  if (local !== undefined) {
    joining.forEach(endJoining);
    await runMembers(survey, local);
    return `${result}, signed by the administrator.`;
  }
  for (const orderer of joining) {
    if (orderer.hasNewAddress) await recordAddresses(home, orderer.member.id, orderer.addresses);
    steps.push(...stepsForOthers(survey, orderer), ...stepsToInstall(survey, orderer));
  }
  if (lost.length > 0 && further.length > 0) {
    const commands = further.map((name) => `verbatim network channels add ${name}`);
    steps.push(step('On this machine, join the new orderers to the other channels:', ...commands));
  }
  if (steps.length > 0) {
    steps.push('`verbatim status` shows when all are ready.');
    const list = listSteps(steps, layoutOf(survey.installations));
    return `${result}, which the administrator has signed, after these steps:\n${list}`;
  }
  for (const { id, url } of stopped.flatMap(({ survivors }) => survivors))
    await waitForState(id, () => fetchChannelState(url, id));
  return `${result}, which the administrator has signed. All orderers are ready.`;
}

/** Starts the members, and waits until they are ready. Stops those that a restore has taken out of the config. */
async function runMembers(survey: Survey, local: Network): Promise<void> {
  const ids = survey.config.consenters.map(({ id }) => id);
  const supervisor = supervise(local);
  await supervisor.startListening(ids);
  await supervisor.stop(local.orderers.filter((id) => !ids.includes(id)));
  for (const id of ids) await waitForState(id, () => supervisor.state(id));
}

/**
 * Throws a Failure unless each survivor reaches the counter that is named or listed for it. Without its
 * counter, an orderer cannot find out whether it has lost votes. Returns the named counters.
 */
async function requireCounters(
  local: Network | undefined,
  configs: readonly ChannelConfig[],
  survivors: readonly Survivor[],
  typed: NamedCounters | undefined,
): Promise<NamedCounters> {
  const hybrid = configs.find(isHybrid);
  if (hybrid === undefined) {
    if (typed === undefined) return new Map();
    throw new Failure('usage', '--counter is for the fault model hybrid, which no channel has.');
  }
  const named = await nameCounters(local, hybrid, typed);
  await withRunningCounters(
    withNamedCounters(hybrid.consenters, named),
    survivors.map(counterSourceOf),
  );
  return named;
}

/** The first channel comes last, as in each change of the members. */
async function findStoppedChannels(
  [first, ...further]: readonly ChannelConfig[],
  orderers: readonly Survivor[],
): Promise<StoppedChannel[]> {
  const stopped: StoppedChannel[] = [];
  await inEach(
    [
      ...further.map(({ channel, faultModel }) => ({ name: channel, faultModel })),
      { name: undefined, faultModel: first!.faultModel },
    ],
    async ({ name, faultModel }) => {
      const survivors = orderers.map(({ id, url }) => ({ id, url: channelUrl(url, name) }));
      const end = await findChainEnd(survivors, faultModel.quorum);
      if (end !== undefined) stopped.push({ name, survivors, ...end });
    },
  );
  return stopped;
}

/** An orderer reads its key again when the restart block begins an epoch. */
function requireKeys({ config, installations }: Survey, survivors: readonly Survivor[]): void {
  for (const { id } of survivors) {
    const installation = installations.find((found) => found.id === id);
    if (installation === undefined || holdsKey(installation, findConsenter(config, id))) continue;
    throw new Failure(
      'failed',
      `Orderer ${id} lacks its key: ${describeMissingKey(installation)}. Nothing was changed.`,
    );
  }
}

/** The new orderer in place of a lost one. */
async function prepareReplacement(
  survey: Survey,
  id: number,
  stopped: readonly StoppedChannel[],
): Promise<JoiningOrderer> {
  const { home, config } = survey;
  const earlier = readJoining(ordererHome(home, id), id);
  // An earlier command may have created it. If that one is a member and later blocks exist, it is itself the lost orderer.
  const isNewestBlock = stopped.some(({ name, number }) => !name && config.block === number - 1);
  if (earlier && (!isListed(config, earlier.member) || isNewestBlock)) return earlier;
  return createJoiningFolder(survey, id, { command: 'restart' });
}

/**
 * For orderers of earlier versions, which read the block at their start. All are stopped first: one
 * that gets the block from another orderer does not vote. Returns the steps for other machines.
 */
async function handOverAsFile(
  { home, local, installations }: Survey,
  survivors: readonly Survivor[],
  block: Uint8Array,
): Promise<string[]> {
  if (local !== undefined) {
    await supervise(local).stop();
    for (const { id } of survivors)
      await writeDurably(join(ordererHome(home, id), restartFile), block);
    return [];
  }
  const file = join(home, restartFile);
  await mkdir(home, { recursive: true, mode: 0o700 });
  await writeDurably(file, block);
  const copy = `Copy ${file} into the folder of each orderer that is left, beside its orderer.json`;
  if (layoutOf(installations) !== 'unit') return ['Stop all orderers.', `${copy}.`, 'Start them.'];
  return [
    step('Stop all orderers:', `systemctl stop ${unitName('<i>')}`),
    step(`${copy}:`, `install -o verbatim ${restartFile} ${unitHome}/orderer<i>/`),
    step('When all are stopped, start them:', `systemctl start ${unitName('<i>')}`),
  ];
}
