/** Adds, replaces and removes the orderers of a REST network, by the procedure of `procedure.ts`. */
import { existsSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { findConsenter, type Survey } from '../channel/administration.ts';
import { counterSourceOf, isHybrid, requireRunningCounter } from '../channel/counters.ts';
import {
  fetchConfigs,
  fetchFurtherChannels,
  readChannelFile,
} from '../channel/network-channels.ts';
import { fetchReport, holdsKey } from '../client/installations.ts';
import { idsUpTo, orderersMax, requireRoom } from '../machine/network-file.ts';
import { findLedgerProcess } from '../machine/orderer-folder.ts';
import { unitName } from '../machine/unit.ts';
import { readSeedCards } from '../network/card-file.ts';
import { joinChannel } from '../network/channels.ts';
import { fetchCluster, requireSameClock } from '../network/health.ts';
import { channelUrl, counterHome, findOrdererFolders, ordererKeyFile } from '../network/home.ts';
import { fetchChannelState, supervise } from '../network/orderers.ts';
import { laterSettingsOf, requireVersions } from '../network/versions.ts';
import { provideCounter } from '../supervisor/counters.ts';
import { recordAddresses, recordMachine, recordMembers } from './addresses.ts';
import { entryOf, fetchTip, memberChannels } from './consenter-change.ts';
import {
  createJoiningFolder,
  endJoining,
  findUnfinished,
  type JoiningOrderer,
  type TypedOptions,
} from './joining-folder.ts';
import {
  admitOrderer,
  changeEntry,
  describeSetAside,
  keepOldFolder,
  type Place,
} from './procedure.ts';
import { layoutOf, placeOf, requireInstalled, step } from './remote-steps.ts';

/** Brings a new orderer to the place where it runs: on this machine, by printed steps, by ssh, or in a volume. */
type Installer<Orderer extends NewOrderer> = Pick<
  Place<Orderer>,
  'prepare' | 'start' | 'setAside' | 'record'
>;

/** Its entry for the channel config, and the URL of its API. */
type NewOrderer = Pick<JoiningOrderer, 'member' | 'url'>;

/** Admits a new orderer to all channels. Whatever installs it, the same checks come before the first config changes. */
function admit<Orderer extends NewOrderer>(
  survey: Survey,
  configs: readonly ChannelConfig[],
  id: number,
  installer: Installer<Orderer>,
): Promise<Orderer> {
  const further = configs.slice(1).map(({ channel }) => channel);
  const blocks = further.map((name) => readChannelFile(survey.home, name));
  const supervisor = survey.local && supervise(survey.local);
  return admitOrderer({
    ...installer,
    id,
    channels: memberChannels(survey, further, id, true),
    async start(orderer) {
      const { url, member } = orderer;
      await installer.start(orderer);
      // The others would refuse an earlier version. An orderer that does not respond is reported by a later step.
      const reports = await fetchCluster(url).then(
        (report) => [{ ...report, self: id }],
        () => [],
      );
      for (const setting of configs.flatMap(({ settings }) => laterSettingsOf(settings)))
        requireVersions(reports, setting);
      await requireSameClock(survey.urls, survey.config, url);
      if (member.counter)
        await requireRunningCounter(counterSourceOf({ id, url }), member.counter, '--counter ');
      for (const block of blocks) await joinChannel(url, id, block);
    },
    fetchState: ({ url }, channel) =>
      supervisor?.isRunning(id) === false
        ? supervisor.state(id)
        : fetchChannelState(channelUrl(url, channel), id),
    fetchTip: ({ url }, channel) => fetchTip(url, channel),
  });
}

/** Adds an orderer, or replaces orderer `replacedId` by one with a new key and empty ledgers. */
export async function joinOrderer(
  survey: Survey,
  { counter: typedCounter, ...typed }: TypedOptions & { readonly counter?: CounterEntry },
  replacedId?: number,
  bySsh?: Pick<Installer<JoiningOrderer>, 'start' | 'record'>,
): Promise<string> {
  const { home, config, local } = survey;
  if (replacedId !== undefined) findConsenter(config, replacedId);
  const unfinished = findUnfinished(survey, typed, replacedId);
  const id = unfinished?.member.id ?? replacedId ?? findFreeId(survey);
  const configs = await fetchConfigs(survey);

  const counter = await chooseCounter(survey, configs, id, typedCounter);
  const supervisor = local && supervise(local);
  const command = replacedId === undefined ? 'add' : 'replace';
  let listed: JoiningOrderer | undefined;
  const admitted = await admit<JoiningOrderer>(survey, configs, id, {
    async prepare(check) {
      const checkWithCounter = (member: ConsenterEntry) => check({ ...member, counter });
      const orderer =
        unfinished ??
        (await createJoiningFolder(survey, id, { ...typed, command }, checkWithCounter));
      return { ...orderer, member: { ...orderer.member, counter } };
    },
    async start(orderer) {
      if (supervisor) await supervisor.startListening([id]);
      else if (bySsh) await bySsh.start(orderer);
      else await requireInstalled(survey, orderer, !!unfinished);
    },
    async setAside({ folder }) {
      await supervisor?.stop([id]);
      if (local) keepOldFolder(folder);
      return describeSetAside(id, folder, local !== undefined);
    },
    async record(orderer) {
      if (orderer.hasNewAddress !== false) await recordAddresses(home, id, orderer.addresses);
      await recordMembers(survey);
      await (bySsh ? bySsh.record(orderer) : recordMachine(home, id));
      listed = orderer;
    },
  }).catch((error) => {
    // A listed orderer that does not become ready counts as joined, so that the same command can create another one.
    // For `add` on other machines, the command is repeated until the orderer is ready.
    if (listed !== undefined && (local || command === 'replace')) endJoining(listed);
    throw error;
  });
  if (unfinished !== undefined && local)
    console.error(`An earlier command had created orderer ${id}, so no further one was created.`);
  endJoining(admitted);
  if (local && command === 'add') return `Orderer ${id} was added.`;
  const { folder } = admitted;
  if (local) return describeReplaced(id, folder);
  // The orderer may run in this very folder.
  const isCopied = existsSync(ordererKeyFile(folder)) && findLedgerProcess(folder) === undefined;
  const note = isCopied
    ? ` If it runs in a copy on another machine, delete key.pem, journal and ledger in the folder here: ${folder}`
    : '';
  return `Orderer ${id} is in the channel and ready.${note}`;
}

/** The result of a replacement in a local network. An orderer that had lost its folder leaves no old one. */
function describeReplaced(id: number, folder: string): string {
  const oldFolder = `${folder}.old`;
  const kept = existsSync(oldFolder) ? ` An earlier folder of it is kept as ${oldFolder}.` : '';
  return `Orderer ${id} was replaced.${kept}`;
}

/** Lists the new key of an orderer that already runs in a new volume. `urls`: those that the command was given. */
export async function replaceByCard(
  survey: Survey,
  urls: readonly string[],
  id: number,
  file: string,
): Promise<string> {
  const member = entryOf(survey, id, readSeedCards([file], [id])[0]!);
  await admit(survey, await fetchConfigs(survey), id, {
    async prepare(check) {
      const reports = await Promise.all(urls.map(fetchReport));
      const url =
        urls[
          reports.findIndex(
            (each) => each.kind === 'reported' && holdsKey(each.installation, member),
          )
        ];
      if (url === undefined)
        throw new Failure(
          'unreachable',
          `No orderer at ${urls.join(', ')} proves that it has the key of ${file}. Start orderer ${id}. Nothing was changed.`,
        );
      await check(member);
      return { member, url };
    },
    start: async () => {},
    record: async () => {},
    setAside: async () =>
      `Keep a copy of its volume, give orderer ${id} an empty one, and use its new card.`,
  });
  return `Orderer ${id} is ready, with the key of its card.`;
}

/** The counter of a new orderer, if a channel needs one. A replacement keeps that of the old orderer. */
async function chooseCounter(
  { local }: Survey,
  configs: readonly ChannelConfig[],
  id: number,
  typed: CounterEntry | undefined,
): Promise<CounterEntry | undefined> {
  const hybrid = configs.find(isHybrid);
  if (hybrid === undefined) {
    if (typed === undefined) return undefined;
    throw new Failure('usage', '--counter is for the fault model hybrid, which no channel has.');
  }
  if (local !== undefined) return provideCounter(counterHome(local.home, id), id, hybrid.channel);
  const counter = typed ?? hybrid.consenters.find((member) => member.id === id)?.counter;
  if (counter !== undefined) return counter;
  throw new Failure(
    'usage',
    `Orderer ${id} needs a counter for channel "${hybrid.channel}". Create and start one on its machine, as docs/fault-models.md shows. Then add what \`verbatim server counter create\` has printed: --counter <key>:<instance>`,
  );
}

/** The lowest number that is neither that of a member nor that of a folder. */
export function findFreeId({ home, config, local }: Survey): number {
  requireRoom(config.consenters.length);
  const used = new Set([...config.consenters.map(({ id }) => id), ...findOrdererFolders(home)]);
  const id = idsUpTo(used.size + 1).find((id) => !used.has(id))!;
  if (local === undefined || id <= orderersMax) return id;
  throw new Failure(
    'failed',
    `A local network has at most ${orderersMax} orderer folders. Move the folder of a removed orderer to another place.`,
  );
}

/** Removes an orderer from all channels, and stops it if it runs here. Its folder is kept. */
export async function removeOrderer(survey: Survey, id: number): Promise<string> {
  await changeEntry(memberChannels(survey, await fetchFurtherChannels(survey), id), undefined);
  await recordMembers(survey);
  if (survey.local !== undefined) {
    await supervise(survey.local).stop([id]);
    return `Orderer ${id} was removed.`;
  }
  const stop = `Orderer ${id} is not in the channel. Stop it${placeOf(survey, id)}:`;
  return layoutOf(survey.installations, id) === 'unit'
    ? step(stop, `systemctl disable --now ${unitName(id)}`)
    : `${stop} end \`verbatim server start\`, or its service.`;
}
