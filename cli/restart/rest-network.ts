/**
 * `verbatim network restart`: the steps of `procedure.ts` that are special to a REST network. The administrator signs
 * the restart block, which may also replace lost orderers by new ones.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { haveSameConfig } from '../../ledger/config/operator-restart.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { CommonChain } from '../../orderer/restart/operator/common-chain.ts';
import {
  type ChannelToRestart,
  type PreparedChannel,
  prepareChannels,
  type RestartConsent,
} from '../../orderer/restart/operator/procedure.ts';
import type { Member } from '../../orderer/restart/operator/survey-types.ts';
import { dissentersMax } from '../../orderer/restart/restart-plan.ts';
import {
  type Administration,
  accessTo,
  fetchConfig,
  type Survey,
  surveyUnder,
} from '../channel/administration.ts';
import { inEach, requireOwner } from '../channel/config-change.ts';
import {
  isHybrid,
  type NamedCounters,
  nameCounters,
  withPresentCounters,
} from '../channel/counters.ts';
import { fetchFurtherChannels } from '../channel/network-channels.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { runRepeatably } from '../machine/unfinished-command.ts';
import { unitHome, unitName } from '../machine/unit.ts';
import { recordAddresses, recordMachine, recordMembers } from '../members/addresses.ts';
import { entryOf, isListed, memberChannels } from '../members/consenter-change.ts';
import {
  createJoiningFolder,
  endJoining,
  type JoiningOrderer,
  readJoining,
  type TypedOptions,
} from '../members/joining-folder.ts';
import { changeEntry } from '../members/procedure.ts';
import {
  layoutOf,
  listSteps,
  step,
  stepsForOthers,
  stepsToInstall,
} from '../members/remote-steps.ts';
import { channelUrls, newestConfigFile, ordererHome } from '../network/home.ts';
import { fetchChannelState, supervise } from '../network/orderers.ts';
import { createRestartBlock, openChannelRestart, takesOnlyFiles } from './rest-block.ts';
import { type LocalCopies, localRisksOf } from './risks.ts';
import { SignedRestart } from './signed-restart.ts';
import {
  findSurvivors,
  requireKeys,
  runMembers,
  waitForChannels,
  waitUntilVoting,
} from './survivors.ts';

/** An orderer reads this file in its folder when it starts. */
const restartFile = 'restart.block';

export type RestartOptions = RestartConsent & {
  /** Orderers to replace by new ones, which copy the chain from the others. */
  readonly lost: readonly number[];
  /** New counters on other machines. */
  readonly counters?: NamedCounters | undefined;
  /** The keys and addresses of new orderers that the caller installs, by id. */
  readonly ownKeys?: ReadonlyMap<number, TypedOptions>;
  /** For each of `lost`, the card of a container that already runs in its place. */
  readonly cards?: readonly Card[] | undefined;
};

/** The counters on the cards of the lost orderers count as named ones. Undefined if there are none. */
export function withCounters(
  named: NamedCounters | undefined,
  lost: readonly number[],
  cards: readonly Card[] = [],
) {
  const counters = new Map(named);
  for (const [index, { counter }] of cards.entries())
    if (counter) counters.set(lost[index]!, counter);
  return counters.size > 0 ? counters : undefined;
}

/** `name`: undefined for the first channel. */
type StoppedChannel = PreparedChannel & {
  readonly name: string | undefined;
  readonly chain: CommonChain;
};

type StoppedNetwork = {
  readonly survey: Survey;
  /** The names of all channels beside the first. */
  readonly further: readonly string[];
  readonly stopped: readonly StoppedChannel[];
  readonly named?: NamedCounters | undefined;
};

export function restartNetwork(
  administration: Administration,
  options: RestartOptions,
): Promise<string> {
  const words = `network restart ${options.lost.join(' ')}${options.isDryRun ? ' --dry-run' : ''}`;
  return runRepeatably<LostKeys, string>(administration.home, words, (interrupted, begin) =>
    restartChannels(administration, options, interrupted, begin),
  );
}

/** The keys that the lost orderers had when the command began. */
type LostKeys = readonly string[];

async function restartChannels(
  administration: Administration,
  options: RestartOptions,
  interrupted: LostKeys | undefined,
  begin: (lostKeys: LostKeys) => Promise<void>,
): Promise<string> {
  const { lost, counters, acceptedLosses } = options;
  const first = await findSurvivors(administration, options);
  const left = { ...administration, urls: first.survivors.map(({ url }) => url) };
  const earlier = await surveyUnder(left, first.config);
  const further = await fetchFurtherChannels(earlier);
  await waitForChannels(first.survivors, further);
  const urls = [...new Set([...left.urls, ...first.sources])];
  const channels: (ChannelToRestart & Pick<StoppedChannel, 'name'>)[] = [];
  const converted: ChannelConfig[] = [];
  let named: NamedCounters | undefined;
  // The first channel comes last, as in each change of the members.
  await inEach(
    [...further, undefined].map((name) => ({ name })),
    async ({ name }) => {
      const access = { ...left, urls: channelUrls(urls, name) };
      const restart =
        name === undefined ? first.restart : await openChannelRestart(access, name, options);
      const { config, members } = await restart.surveyor.survey();
      if (lost.length > 0) requireOwner(config);
      if (config.consortium) return void converted.push(config);
      if (isHybrid(config)) {
        // Without its counter, an orderer cannot find out whether it has lost votes.
        named = await nameCounters(administration.local, config, counters);
        const tolerated = dissentersMax(config, members.length);
        await withPresentCounters(config.consenters, named, members, acceptedLosses, tolerated);
      }
      const chain = await restart.findChain();
      if (chain === undefined) return;
      const localRisks = localRisksOf(findCopies(left, name, chain.config, lost));
      channels.push({ name, restart, chain, localRisks });
    },
  );
  if (counters !== undefined && named === undefined && options.cards === undefined)
    throw new Failure('usage', '--counter is for the fault model hybrid, which no channel has.');
  for (const config of converted) {
    if (channels.length === 0 && interrupted === undefined) requireOwner(config);
    console.error(
      `Channel "${config.channel}" is a consortium's already. Its members run \`verbatim consortium propose restart\`.`,
    );
  }
  if (channels.length === 0) return finishInterrupted(earlier, further, options, interrupted);
  requireKeys(earlier, lost);
  const risks = describeLostOrderers(earlier, lost, named);
  const prepared = await prepareChannels(
    { ...options, lostOption: '--replace', print: console.error, risks },
    channels,
  );
  if (typeof prepared === 'string') return prepared;
  const stopped = prepared.flatMap(({ chain, ...rest }, index) =>
    typeof chain === 'object' ? { ...rest, chain, name: channels[index]!.name } : [],
  );
  if (stopped.length === 0) return finishInterrupted(earlier, further, options, interrupted);
  // A kept block may have changed the members.
  const survey = await surveyUnder(
    left,
    stopped.find(({ name }) => !name)?.chain.config ?? first.config,
  );
  const replaced = survey.config.consenters.filter(({ id }) => lost.includes(id));
  await begin(interrupted ?? replaced.map(({ identity }) => identity));
  return appendRestartBlocks({ survey, further, stopped, named }, options);
}

/** All channels are ordering. That is an error, unless an interrupted command has stored their restart blocks. */
async function finishInterrupted(
  survey: Survey,
  further: readonly string[],
  options: RestartOptions,
  lostKeys: LostKeys | undefined,
): Promise<string> {
  const { home, config } = survey;
  if (
    lostKeys === undefined ||
    config.consenters.some(({ identity }) => lostKeys.includes(identity))
  )
    throw new Failure(
      'failed',
      'A quorum of the orderers is voting, so no chain restart is needed. `verbatim network replace` replaces an orderer.',
    );
  for (const name of [undefined, ...further]) {
    const record = new SignedRestart(home, name);
    if (record.read() !== undefined)
      await record.forgetIfIn(await fetchConfig(accessTo(survey, name).urls));
  }
  const joining = (options.cards ? [] : options.lost).flatMap(
    (id) => readJoining(ordererHome(home, id), id) ?? [],
  );
  const result = 'Ordering continues with the restart block of an interrupted command';
  return startMembers({ survey, further, stopped: [] }, options, joining, result);
}

function findCopies(
  { home, local }: Administration,
  name: string | undefined,
  config: ChannelConfig,
  lost: readonly number[],
): LocalCopies {
  const inChannel = (folder: string) => (name ? join(folder, 'channels', name) : folder);
  const ordererFolders = (local ? readdirSync(home) : []).filter((each) =>
    /^orderer\d+((\.\d+)?\.old)?$/.test(each),
  );
  return {
    folders: ordererFolders.map((each) => inChannel(join(home, each))),
    lost: (local ? lost : []).map((id) => ({
      id,
      consenter: id,
      folder: inChannel(ordererHome(home, id)),
    })),
    recordedConfig: attempt(() =>
      channelConfig(nodeCrypto, readFileSync(newestConfigFile(home, config.channel))),
    ),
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
  network: StoppedNetwork,
  options: RestartOptions,
): Promise<string> {
  const { survey, further, stopped, named } = network;
  const { lost, counters, ownKeys, cards } = options;
  // A restore may have undone changes of the members, or of the fault model.
  await recordMembers(survey);
  const joining: JoiningOrderer[] = [];
  for (const id of cards ? [] : lost)
    joining.push(await prepareReplacement(survey, id, stopped, ownKeys?.get(id)));
  const members =
    cards?.map((card, index) => entryOf(survey, lost[index]!, card)) ??
    joining.map(({ member }) => ({ ...member, counter: named?.get(member.id) }));
  for (const member of members) {
    const channels = memberChannels(survey, further, member.id, true);
    const ordering = channels.filter(
      ({ name }) => !stopped.some((channel) => channel.name === name),
    );
    await changeEntry(ordering, member);
  }
  const [steps, blocks]: [string[], string[]] = [[], []];
  await inEach(stopped, async ({ name, restart, chain, checkPlan }) => {
    const create = (end: CommonChain) =>
      createRestartBlock(survey, restart, end, members, counters);
    const isByFile = takesOnlyFiles(chain);
    if (isByFile && name !== undefined)
      throw new Failure(
        'failed',
        'An orderer does not accept the block: this command needs the role operator.',
      );
    if (isByFile) steps.push(...(await handOverAsFile(survey, chain, await create(chain))));
    const number = isByFile ? chain.height : await restart.finish(chain, checkPlan, create);
    blocks.push(name ? `block ${number} of channel "${name}"` : `block ${number}`);
  });
  const result = `Ordering continues with ${blocks.join(', ')}`;
  return startMembers(network, options, joining, result, steps);
}

/** What is left when the restart blocks are stored. Returns `result`, with the steps for other machines. */
async function startMembers(
  { survey, further, stopped }: StoppedNetwork,
  { lost, ownKeys }: RestartOptions,
  joining: readonly JoiningOrderer[],
  result: string,
  steps: string[] = [],
): Promise<string> {
  const { home, local } = survey;
  if (local !== undefined) {
    await runMembers(survey, local, lost);
    // Until they vote, a repeated command finds the channels stopped, and must not take the new orderers for the lost ones.
    joining.forEach(endJoining);
    return `${result}, signed by the administrator.`;
  }
  for (const orderer of joining) {
    if (orderer.hasNewAddress) await recordAddresses(home, orderer.member.id, orderer.addresses);
    if (ownKeys === undefined) await recordMachine(home, orderer.member.id);
    steps.push(...stepsForOthers(survey, orderer), ...stepsToInstall(survey, orderer));
  }
  if (ownKeys && !stopped.some(({ chain }) => takesOnlyFiles(chain)))
    return `${result}, which the administrator has signed.`;
  if (lost.length > 0 && further.length > 0) {
    const commands = further.map((name) => `verbatim network channels add ${name}`);
    steps.push(step('On this machine, join the new orderers to the other channels:', ...commands));
  }
  if (steps.length > 0) {
    steps.push('`verbatim status` shows when all are ready.');
    const list = listSteps(steps, layoutOf(survey.installations));
    return `${result}, which the administrator has signed, after these steps:\n${list}`;
  }
  const problems: string[] = [];
  const fetchState = ({ id, address }: Member) => fetchChannelState(address, id);
  for (const { chain } of stopped)
    problems.push(...(await waitUntilVoting(chain.config, chain.members, fetchState)));
  return `${result}, which the administrator has signed. ${problems.join('\n') || 'All orderers are ready.'}`;
}

/** The new orderer in place of a lost one. */
async function prepareReplacement(
  survey: Survey,
  id: number,
  stopped: readonly StoppedChannel[],
  typed?: TypedOptions,
): Promise<JoiningOrderer> {
  const { home, config } = survey;
  const earlier = readJoining(ordererHome(home, id), id);
  // An earlier command may have created it. If that one is a member and later blocks exist, it is itself the lost orderer.
  const isNewestBlock = stopped.some(
    ({ name, chain }) => !name && config.block === chain.height - 1,
  );
  const isAsTyped =
    typed === undefined ||
    (typed.ownKey === earlier?.member.identity && typed.api === earlier?.addresses.api);
  if (earlier && isAsTyped && (!isListed(config, earlier.member) || isNewestBlock)) return earlier;
  return createJoiningFolder(survey, id, { ...typed, command: 'restart' });
}

/**
 * For orderers of earlier versions, which read the block at their start. All are stopped first: one
 * that gets the block from another orderer does not vote. Returns the steps for other machines.
 */
async function handOverAsFile(
  { home, local, installations }: Survey,
  { config, tip, peers: survivors }: CommonChain,
  wanted: Uint8Array,
): Promise<string[]> {
  // With `hardened`, no orderer takes this block from a liar. A record would also abandon all later blocks, although
  // the orderers go on voting if the file is never used.
  const record = config.settings.hardened ? undefined : new SignedRestart(home, undefined);
  const signed = record?.find(tip);
  if (signed !== undefined && !haveSameConfig(signed, wanted))
    throw new Failure(
      'failed',
      'An interrupted command has signed a restart block with other orderers or counters. Repeat that command first.',
    );
  const block = signed ?? wanted;
  await record?.remember(block);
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
