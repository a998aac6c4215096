/** Finds and adds the channels of a REST network beside its first one. */

import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ChannelJson } from '../../api/formats/json-types.ts';
import { exitCodes, Failure, throwFailures } from '../../base/failure.ts';
import { ProblemError } from '../../client/transport/request.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FaultModelName, faultModelOf, liarsMax } from '../../ledger/fault-model.ts';
import { genesisOf, readAnchorFile } from '../client/anchors.ts';
import { channelInUrls, readTrustedGenesis } from '../client/connection.ts';
import type { Responder } from '../client/responders.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { runRepeatably } from '../machine/unfinished-command.ts';
import { joinChannel, listChannels } from '../network/channels.ts';
import { grantAdministratorRole } from '../network/clients.ts';
import { createGenesisBlock, type Writers } from '../network/create-network.ts';
import { isFastPathDefault } from '../network/fast-path.ts';
import { channelFile, channelUrl, findAddedChannels } from '../network/home.ts';
import { fetchChannelState } from '../network/orderers.ts';
import {
  impliesSupport,
  knowsSetting,
  type LaterSetting,
  requireVersions,
} from '../network/versions.ts';
import { waitForState } from '../supervisor/orderer-state.ts';
import { accessTo, fetchConfig, type Survey } from './administration.ts';
import {
  type CreateChange,
  changeConfig,
  checkChange,
  inEach,
  requireOwner,
} from './config-change.ts';
import {
  counterSourceOf,
  type NamedCounters,
  nameCounters,
  withNamedCounters,
  withRunningCounters,
} from './counters.ts';
import { findClientKey, requireOwnRules } from './writers.ts';

/** The channels of each orderer that responds, by its id. */
type ChannelLists = ReadonlyMap<number, readonly ChannelJson[]>;

/** The settings of a new channel that were given. */
type ChannelOptions = {
  readonly writers?: Writers;
  readonly fastPath?: boolean;
  readonly faultModel?: FaultModelName;
  readonly counter?: NamedCounters | undefined;
};

/** Orderers of earlier versions have the first channel only, and are left out. */
export async function fetchChannelLists({ responders }: Survey): Promise<ChannelLists> {
  const lists = new Map<number, readonly ChannelJson[]>();
  const errors: unknown[] = [];
  const isEarlierVersion = (error: unknown) =>
    error instanceof ProblemError && error.problem.status === 404;
  await Promise.all(
    responders.map(({ id, url }) =>
      listChannels(url).then(
        (list) => lists.set(id, list),
        (error) => errors.push(error),
      ),
    ),
  );
  if (lists.size === 0 && errors.length > 0 && !errors.some(isEarlierVersion))
    throw new AggregateError(errors);
  return lists;
}

/** The orderers that have joined a channel, and its state at each. */
export const findJoined = (lists: ChannelLists, name: string): (ChannelJson & { id: number })[] =>
  [...lists]
    .flatMap(([id, list]) =>
      list
        .filter((item) => item.name === name)
        .slice(0, 1)
        .map((item) => ({ ...item, id })),
    )
    .sort((a, b) => a.id - b.id);

/**
 * Returns the names of all channels except the first one. A channel counts if it was added on this
 * machine, or if enough orderers list it. One orderer is not enough, because a faulty one can invent a
 * channel: there must be more of them than may lie, or else all that have responded.
 */
export function findFurtherChannels({ home, config }: Survey, lists: ChannelLists): string[] {
  const { faultModel } = config;
  const ordererCountMin = Math.min(
    liarsMax(faultModel, Math.max(0, faultModel.n - lists.size)) + 1,
    lists.size,
  );
  const listed = [...new Set([...lists.values()].flat().map(({ name }) => name))].filter(
    (name) => findJoined(lists, name).length >= ordererCountMin,
  );
  const names = new Set([...findAddedChannels(home), ...listed]);
  return [...names].filter((name) => name !== config.channel).sort();
}

/**
 * Asks the orderers for their channels, and returns the names that `findFurtherChannels` finds. A change of
 * the members must reach each of them, so this throws a Failure if no responding orderer has one of them.
 */
export async function fetchFurtherChannels(survey: Survey): Promise<string[]> {
  // A URL that names a channel is that of an orderer for Fabric, whose channels have their own members.
  if (channelInUrls() !== undefined) return [];
  const lists = await fetchChannelLists(survey);
  const names = findFurtherChannels(survey, lists);
  const missing = names.find((name) => findJoined(lists, name).length === 0);
  if (missing === undefined) return names;
  throw new Failure(
    'failed',
    `No orderer that responds has the channel of ${channelFile(survey.home, missing)}. Finish \`verbatim network channels add ${missing}\`, or \`channels remove\`, first. Nothing was changed.`,
  );
}

/** The configs in force, beginning with that of the first channel. */
export async function fetchConfigs(survey: Survey): Promise<ChannelConfig[]> {
  const configs = [survey.config];
  for (const name of await fetchFurtherChannels(survey))
    configs.push(await fetchConfig(accessTo(survey, name).urls));
  return configs;
}

/** The access to the `further` channels, and then to the first: while that one is unchanged, a command is unfinished. */
export const accessToAll = (survey: Survey, further: readonly string[]) =>
  [...further, undefined].map((name) => ({ ...accessTo(survey, name), name }));

/** Checks the change in every channel, and returns the function that makes it. */
export async function prepareChange(survey: Survey, createChange: CreateChange) {
  const channels = accessToAll(survey, await fetchFurtherChannels(survey));
  await inEach(channels, (access) => checkChange(access, createChange));
  return () => inEach(channels, (access) => changeConfig(access, createChange));
}

/** Block 0 of a further channel. It is never fetched from an orderer, which could forge it. */
export function readChannelFile(home: string, name: string): Uint8Array {
  const file = channelFile(home, name);
  if (existsSync(file)) return genesisOf(readAnchorFile(file)).bytes;
  throw new Failure(
    'configuration',
    `The orderers have a channel "${name}", and its block 0 is not in ${file}. Copy that file from the machine on which the channel was added.`,
  );
}

/**
 * Creates block 0 unless it exists, joins the orderers, and waits until they are ready. Returns the
 * ids of the ready ones, and a Failure for each of the others. `onCreated` is called when a quorum has
 * joined a new channel, with the base URLs of the channel, and again if the command was interrupted.
 */
export function addChannel(
  survey: Survey,
  name: string,
  options: ChannelOptions,
  onCreated: (config: ChannelConfig, joined: readonly Responder[]) => Promise<void>,
) {
  return runRepeatably(
    survey.home,
    `channels add ${name}`,
    async (wasInterrupted: true | undefined, begin) => {
      const { home, config, responders } = survey;
      if (name === config.channel) throw new Failure('failed', `"${name}" is the first channel.`);
      requireOwner(config);
      const lists = await fetchChannelLists(survey);
      const isNew = !findFurtherChannels(survey, lists).includes(name);
      const genesis = isNew
        ? await createGenesis(survey, lists, name, options)
        : readChannelFile(home, name);
      const created = channelConfig(nodeCrypto, genesis);
      const { settings, faultModel } = created;
      for (const [setting, flag] of [
        ['writers', '--writers'],
        ['fastPath', '--fast-path'],
        ['faultModel', '--fault-model'],
      ] as const) {
        if ((options[setting] ?? settings[setting]) === settings[setting]) continue;
        throw new Failure(
          'failed',
          `Channel "${name}" was created with ${flag} ${settings[setting]}. \`verbatim network settings --channel ${name} ${setting}=${options[setting]}\` changes that.`,
        );
      }
      await grantAdministratorRole(home);
      await mkdir(dirname(channelFile(home, name)), { recursive: true });
      if (isNew) {
        await begin(true);
        await writeDurably(channelFile(home, name), genesis);
      }
      const failures = findSilent(survey, 'Run the same command again when it is back.');
      const succeeding = async (
        orderers: readonly Responder[],
        work: (orderer: Responder) => Promise<void>,
      ) => {
        const record = (id: number) => (error: Failure) => failures.set(id, error);
        await Promise.all(orderers.map((orderer) => work(orderer).catch(record(orderer.id))));
        return orderers.filter(({ id }) => !failures.has(id));
      };
      const joined = await succeeding(responders, ({ url, id }) => joinChannel(url, id, genesis));
      const isRejected = responders.every(
        ({ id }) => failures.get(id)?.exitCode === exitCodes.rejected,
      );
      if (isNew && isRejected) await rm(channelFile(home, name));
      if (joined.length < faultModel.quorum) return { ready: [], failures };
      const inChannel = joined.map((orderer) => ({
        ...orderer,
        url: channelUrl(orderer.url, name),
      }));
      if (isNew || wasInterrupted) await onCreated(created, inChannel);
      const ready = await succeeding(inChannel, ({ url, id }) =>
        waitForState(id, () => fetchChannelState(url, id)),
      );
      return { ready: ready.map(({ id }) => id), failures };
    },
  );
}

/** With the members, the administrators and by default the fault model that the first channel has. */
async function createGenesis(
  survey: Survey,
  lists: ChannelLists,
  channel: string,
  { writers = 'listed', fastPath, faultModel: chosenModel, counter }: ChannelOptions,
): Promise<Uint8Array> {
  // Clients will trust this block, so no orderer may choose its members.
  const config = await fetchConfig(survey.urls, { genesis: readTrustedGenesis() });
  requireOwnRules(config);
  const { consenters, administrators, spares } = config;
  const faultModel = faultModelOf(chosenModel ?? config.faultModel.name, consenters.length);
  if (counter !== undefined && faultModel.name !== 'hybrid')
    throw new Failure('usage', '--counter needs --fault-model hybrid.');
  // Where the settings keep earlier versions out, an orderer that answers like one is faulty, and has no veto.
  const mayBeEarlier = !impliesSupport(config.settings, 'fastPath');
  const earlier = survey.responders
    .map(({ id }) => id)
    .filter((id) => mayBeEarlier && !lists.has(id));
  if (earlier.length > 0 || lists.size < faultModel.quorum) {
    const cause =
      earlier.length > 0
        ? `The orderers ${earlier.join(', ')} do not list their channels. If they run an earlier version, upgrade them first.`
        : `${lists.size} of ${consenters.length} orderers respond, and a channel needs ${faultModel.quorum}.`;
    throw new Failure('failed', `${cause} Nothing was changed.`);
  }
  const reports = survey.responders.map(({ cluster }) => cluster);
  if (fastPath && mayBeEarlier) requireVersions(reports, 'fastPath');
  if (faultModel.name !== 'byzantine' && !impliesSupport(config.settings, 'faultModel')) {
    requireVersions(reports, 'faultModel');
    throwFailures(
      findSilent(survey, 'Start it, so that its version is known. Nothing was changed.').values(),
    );
  }
  let members: readonly ConsenterEntry[] = consenters;
  if (faultModel.name === 'hybrid') {
    members = withNamedCounters(
      consenters,
      await nameCounters(survey.local, { channel, consenters }, counter),
    );
    // Only the keys are compared: the orderers report the instances of the first channel.
    await withRunningCounters(members, survey.responders.map(counterSourceOf));
  }
  // An orderer that is down may have an earlier version, unless the first channel excludes those.
  const isSupported = (setting: LaterSetting): boolean =>
    impliesSupport(config.settings, setting) ||
    (reports.length === consenters.length &&
      reports.every((report) => knowsSetting(report, setting)));
  return createGenesisBlock({
    channel,
    writers,
    consenters: members,
    administrators,
    spares,
    clientKey: findClientKey(survey.home),
    settings: {
      fastPath: fastPath ?? (isFastPathDefault && isSupported('fastPath')),
      strictBlocks: isSupported('strictBlocks'),
      hardened: isSupported('hardened'),
      proofs: isSupported('proofs') && consenters.every(({ key }) => key.algorithm === 'ed25519'),
      faultModel: faultModel.name,
    },
  });
}

/** A Failure for each member that does not respond. */
export function findSilent({ config, responders }: Survey, advice: string): Map<number, Failure> {
  const silent = config.consenters.filter(({ id }) => !responders.some((found) => found.id === id));
  return new Map(
    silent.map(({ id }) => [
      id,
      new Failure('unreachable', `Orderer ${id} does not respond. ${advice}`),
    ]),
  );
}
