/**
 * `verbatim network restart`: continues each channel in which too many orderers are lost, or have lost
 * their votes. First the blocks that only journals have are certified. Then the administrator signs the
 * block after the newest one that is left.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type AcceptedLosses, isLossAccepted } from '../../orderer/restart/restart-plan.ts';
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
  nameCounters,
  withNamedCounters,
  withRunningCounters,
} from '../channel/counters.ts';
import { fetchConfigs, fetchFurtherChannels } from '../channel/network-channels.ts';
import { describeMissingKey, holdsKey } from '../client/installations.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { unitHome, unitName } from '../machine/unit.ts';
import { channelUrl, type Network, ordererHome } from '../network/home.ts';
import { fetchChannelState, supervise } from '../network/orderers.ts';
import { waitForState } from '../supervisor/orderer-state.ts';
import { Failure } from '../terminal/failure.ts';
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
import {
  type ChainEnd,
  createRestartBlock,
  findChainEnd,
  handOver,
  preferSigned,
  type Survivor,
  statusTimeoutMs,
} from './rest-block.ts';
import { keepVotedBlocks } from './rest-journals.ts';
import { describeRisks, ofChannel, requireNoLaterBlocks } from './risks.ts';
import { SignedRestart } from './signed-restart.ts';
import { findSurvivors, waitForChannels } from './survivors.ts';

/** An orderer reads this file in its folder when it starts. */
const restartFile = 'restart.block';

export type RestartOptions = {
  /** Orderers to replace by new ones, which copy the chain from the others. */
  readonly lost: readonly number[];
  /** True if the command only says what a restart would risk. */
  readonly isDryRun: boolean;
  readonly acceptedLosses: AcceptedLosses;
  /** New counters on other machines. */
  readonly counters?: NamedCounters | undefined;
};

type StoppedChannel = ChainEnd & {
  readonly name: string | undefined;
  readonly survivors: Survivor[];
};

/** `round`: the number of plans for the voted blocks that this command has carried out. */
export async function restartNetwork(
  administration: Administration,
  options: RestartOptions,
  round = 0,
): Promise<string> {
  const { lost, isDryRun, counters } = options;
  const { home, local, adminKey } = administration;
  const survivors = await findSurvivors(administration, lost);
  const left = { ...administration, urls: survivors.map(({ url }) => url) };
  const earlier = await surveyNetwork(left);
  const further = await fetchFurtherChannels(earlier);
  await waitForChannels(survivors, further);
  const configs = await fetchConfigs(earlier, further);
  const named = await requireCounters(local, configs, survivors, counters);
  const stopped = await findStoppedChannels(configs, survivors);
  // Only now: the survivors may have fetched a newer config meanwhile.
  const survey = await surveyNetwork(left);
  requireKeys(survey, survivors);
  const points = await Promise.all(
    stopped.map(async ({ name, number, survivors }) => {
      return { name, height: number, config: await fetchConfig(survivors.map(({ url }) => url)) };
    }),
  );
  const unaccepted = lost.filter((id) => !isLossAccepted(options.acceptedLosses, id));
  if (round === 0 && !isDryRun) await requireNoLaterBlocks(survey, points, unaccepted);
  const journalled = stopped.map(({ name, tip, survivors }) => ({
    survivors,
    isSigned: new SignedRestart(home, name).find(tip) !== undefined,
  }));
  const plans = await keepVotedBlocks(journalled, adminKey, { ...options, round });
  // From the start, because a kept block may have changed the members.
  if (!isDryRun && plans.some(({ next }) => next !== 'restart'))
    return restartNetwork(administration, options, round + 1);
  const afterKept = points.map((point, index) => ({
    ...point,
    height: point.height + plans[index]!.kept.length,
  }));
  console.error(await describeRisks(survey, afterKept, lost));
  const kept = configs.some(isHybrid) ? lost.filter((id) => !named.has(id)) : [];
  if (kept.length > 0)
    console.error(
      `The orderers ${kept.join(', ')} keep the counters that the config lists. If those are lost, too, name new ones with --counter.`,
    );
  if (isDryRun) return 'The channel was not changed.';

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
    // After a config among the voted blocks, the orderers need a moment to begin its epoch.
    if (await handOver(survivors, signer, block, record, round > 0 ? statusTimeoutMs : 0)) return;
    if (name !== undefined)
      throw new Failure(
        'failed',
        'An orderer does not accept the block: this command needs the role operator.',
      );
    await record.remember(block);
    steps.push(...(await handOverAsFile(survey, survivors, block)));
  });

  const blocks = stopped.map(({ name, number }) => `block ${number}${ofChannel(name)}`);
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
 * Throws a Failure unless each survivor reaches the counter that is named or listed for it. An orderer
 * without one cannot tell whether it has its votes. Returns the named counters.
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
  await withRunningCounters(withNamedCounters(hybrid.consenters, named), survivors);
  return named;
}

/** The first channel comes last, as in each change of the members. Throws a Failure if all are ordering. */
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
  if (stopped.length > 0) return stopped;
  throw new Failure(
    'failed',
    'A quorum of the orderers is voting: there is nothing to restart. `verbatim network replace` replaces an orderer.',
  );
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
  // If blocks were ordered since an earlier command listed its key, that orderer is the lost one.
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
