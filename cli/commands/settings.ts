/** `verbatim network settings`: shows and changes the settings of the channel. */

import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type ChannelSettings, defaultSettings } from '../../ledger/config/settings.ts';
import { findSummaryHazard, summarizedEnvelopesMax } from '../../ledger/config/transition.ts';
import { describeTolerance, type FaultModel, faultModelNames } from '../../ledger/fault-model.ts';
import {
  type Administration,
  accessTo,
  administer,
  fetchConfig,
  fetchMembers,
} from '../channel/administration.ts';
import {
  type CreateChange,
  changeConfig,
  checkChange,
  findAdministrator,
} from '../channel/config-change.ts';
import {
  confirmFinalChanges,
  describeFinalChanges,
  describeNeeds,
} from '../channel/consequences.ts';
import {
  counterSourceOf,
  hasSameKey,
  type NamedCounters,
  nameCounters,
} from '../channel/counters.ts';
import { describeUnfitLimit, findLimit, fitToOwnLimit } from '../channel/disk-limit.ts';
import { checkMembersInModel } from '../channel/fault-model.ts';
import { writersAfterAnyone } from '../channel/writers.ts';
import { findResponders } from '../client/responders.ts';
import { recordMembers } from '../members/addresses.ts';
import { unverifiedSettings } from '../network/create-network.ts';
import {
  findUnconnected,
  impliesSupport,
  type LaterSetting,
  laterSettingsOf,
  requireVersions,
  withImpliedSettings,
} from '../network/versions.ts';
import { countersOption, exampleHelp, type FlagsOf, printTable } from '../terminal/output.ts';
import { waitOut } from '../terminal/progress.ts';
import { channelCommand, readConfig } from './change-command.ts';
import { anyoneWarning, printWriters } from './writers.ts';

/** Time for connections that are being set up, such as after the previous change. */
const connectionTimeoutMs = 5_000;

const manualHint = 'The table "Channel settings" in docs/settings.md explains each.';

const limitHint =
  '`verbatim network limit <gigabytes>` sets a limit for the disk, and fits these settings to it.';

export const settingsCommand = channelCommand(
  'settings',
  'show or change the settings of the channel, which are the same for all orderers',
)
  .argument('[name=value...]', 'settings to change')
  .addOption(countersOption())
  .option('--yes', 'do not ask on a terminal before a change that is final or costly')
  .addHelpText(
    'after',
    `\nWithout arguments, it lists all settings.\n${manualHint}\n\n${anyoneWarning}`,
  )
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim network settings window=512 verify=all',
      'verbatim network settings faultModel=hybrid',
    ),
  )
  .action(async (assignments, flags) => {
    const requested = parseSettings(assignments);
    if (flags.counter !== undefined && requested.faultModel !== 'hybrid')
      throw new Failure('usage', '--counter needs faultModel=hybrid.');
    const changed =
      assignments.length > 0
        ? await administer(flags.key, (each) => changeSettings(each, requested, flags))
        : undefined;
    const config = await readConfig(flags);
    printTable(Object.entries(config.settings).map(([name, value]) => ({ name, value })));
    if (changed !== undefined) {
      const { before, limitNotes } = changed;
      if (before.faultModel.name !== config.faultModel.name)
        console.log(`\n${describeModelChange(before.faultModel, config.faultModel)}`);
      if (limitNotes.length > 0) console.log(`\n${limitNotes.join('\n')}`);
      else if (before.settings.pruning === 'forbidden' && requested.pruning === 'allowed')
        console.log(`\n${limitHint}`);
      for (const line of describeNewCounters(before, config)) console.log(line);
    }
    if (config.settings.writers === 'anyone') console.log(`\n${anyoneWarning}`);
    else if (changed?.writersNote !== undefined) {
      console.log(`\n${changed.writersNote}`);
      printWriters(config);
    }
  });

/**
 * Adds a lower `blockEnvelopesMax` if a summary could not hold the IDs, and a lower `batchEnvelopesMax` if blocks become
 * too small, or signatures will be verified.
 */
export function withFittingBatches(
  wanted: Partial<ChannelSettings>,
  current: ChannelSettings,
): Partial<ChannelSettings> {
  const { batchEnvelopesMax, writers } = current;
  const next = { ...current, ...wanted };
  const requested = findSummaryHazard(next, current)
    ? { blockEnvelopesMax: summarizedEnvelopesMax(next), ...wanted }
    : wanted;
  const isRaised =
    writers === 'anyone' && batchEnvelopesMax === unverifiedSettings.batchEnvelopesMax;
  const fitting = Math.min(
    isRaised && requested.writers === 'listed'
      ? defaultSettings.batchEnvelopesMax
      : batchEnvelopesMax,
    requested.blockEnvelopesMax ?? batchEnvelopesMax,
  );
  return fitting < batchEnvelopesMax ? { batchEnvelopesMax: fitting, ...requested } : requested;
}

/**
 * Returns the config before the change, where the writers come from if they were not listed before, and what the change
 * means for a limit of the disk.
 */
async function changeSettings(
  administration: Administration,
  requested: Partial<ChannelSettings>,
  { channel, counter: counters, yes }: FlagsOf<typeof settingsCommand>,
) {
  const access = accessTo(administration, channel);
  const before = await fetchConfig(access.urls);
  const previous = before.settings;
  const { faultModel = previous.faultModel } = requested;
  if (requested.pruning === 'allowed' && laterSettingsOf(previous).length === 0)
    await requirePruningSupport(access);
  for (const name of ['hardened', 'proofs', 'strictBlocks', 'fastPath'] as const)
    if (requested[name] && !previous[name]) await requireSupport(access, name);
  if (faultModel !== 'byzantine' && previous.faultModel === 'byzantine')
    await requireSupport(access, 'faultModel');
  const limit = findLimit(access);
  const fit = fitToOwnLimit(before, requested, limit);
  let writersNote: string | undefined;
  const settingsAfter = ({ settings }: ChannelConfig) =>
    withFittingBatches({ ...fit?.change, ...requested }, settings);
  const createChange: CreateChange = async (config) => {
    const settings = settingsAfter(config);
    const consenters =
      requested.faultModel === 'hybrid' && (await listCounters(access, config, counters));
    const change = { settings, ...(consenters && { consenters }) };
    if (settings.writers === undefined || settings.writers === config.settings.writers) {
      const current: Readonly<Record<string, unknown>> = config.settings;
      const isInForce = Object.entries(settings).every(([name, value]) => current[name] === value);
      return isInForce && !consenters ? undefined : change;
    }
    if (settings.writers === 'anyone') return { ...change, writers: [] };
    const { writers, note } = writersAfterAnyone(config);
    writersNote = note;
    return { ...change, writers };
  };
  const after = { ...before, settings: { ...previous, ...settingsAfter(before) } };
  const notes = describeNeeds(before, after);
  notes.push(...describeFinalChanges(before.channel, previous, requested));
  // Nobody is told of a change that would be refused.
  if (notes.length > 0) await checkChange(access, createChange);
  await confirmFinalChanges(notes, yes);
  await changeConfig(access, createChange);
  if (requested.faultModel !== undefined) await recordMembers(administration);
  const unfit = describeUnfitLimit(after, limit);
  return { before, writersNote, limitNotes: fit?.notes ?? (unfit ? [unfit] : []) };
}

/** The consenters for the fault model `hybrid`. Undefined if the config lists their counters already. */
async function listCounters(
  { urls, local, adminKey }: Administration,
  config: ChannelConfig,
  typed: NamedCounters | undefined,
) {
  // A wrong key must fail before a counter is created.
  findAdministrator(config, adminKey);
  const named = await nameCounters(local, config, typed);
  const responders = await findResponders(urls, config);
  const orderers = responders.map((each) => ({ ...counterSourceOf(each), report: each.cluster }));
  const members = await checkMembersInModel(config.consenters, 'hybrid', named, orderers);
  return members.every((member, index) => member === config.consenters[index])
    ? undefined
    : members;
}

/** Lines about the counters that a change within `hybrid` has replaced. */
function describeNewCounters(before: ChannelConfig, after: ChannelConfig): string[] {
  return after.consenters.flatMap(({ id, counter }) => {
    const previous = before.consenters.find((member) => member.id === id)?.counter;
    const isReplaced = previous && counter && !hasSameKey(previous, counter);
    return isReplaced ? [`The config lists a new counter for orderer ${id}.`] : [];
  });
}

/** What the channel tolerated before a change of its fault model, and what it tolerates after it. */
function describeModelChange(before: FaultModel, after: FaultModel): string {
  const line = (label: string, model: FaultModel): string =>
    `${label} ${model.name}. ${describeTolerance(model)}`;
  const lines = [line('Before:', before), line('After: ', after)];
  if (after.f === 0 && before.f > 0)
    lines.push('With 4 orderers it would tolerate one: `verbatim network add` adds an orderer.');
  return lines.join('\n');
}

/** The setting cannot be undone, and orderers of version 0.1 could no longer take part. */
async function requirePruningSupport({ urls }: Administration): Promise<void> {
  const { responders } = await fetchMembers(urls);
  // Version 0.1 uses protocol 1, and does not report it.
  const earlier = responders.filter(
    ({ id, cluster }) => (cluster.members.find((member) => member.id === id)?.protocol ?? 1) === 1,
  );
  if (earlier.length === 0) return;
  throw new Failure(
    'failed',
    `The orderers ${earlier.map(({ id }) => id).join(', ')} run version 0.1, which cannot take part in a channel that allows pruning. Upgrade them first. The channel was not changed.`,
  );
}

/** The orderer that gets the update checks this too, unless it runs an earlier version. */
async function requireSupport({ urls }: Administration, setting: LaterSetting): Promise<void> {
  const problem = await waitOut(connectionTimeoutMs, async () => {
    const { config, responders } = await fetchMembers(urls);
    const reports = responders.map(({ cluster }) => cluster);
    if (!impliesSupport(config.settings, setting)) requireVersions(reports, setting);
    const ids = findUnconnected(reports, config).join(', ');
    return ids === ''
      ? undefined
      : `${setting} is ${setting === 'faultModel' ? 'changed' : 'switched on'} only while all orderers are connected, so that their versions are known. Not connected: ${ids}. Nothing was changed.`;
  });
  if (problem !== undefined) throw new Failure('failed', problem);
}

const enumValues: Readonly<Record<string, readonly string[]>> = {
  verify: ['weak-quorum', 'all'],
  writers: ['anyone', 'listed'],
  pruning: ['forbidden', 'allowed'],
  faultModel: faultModelNames,
};

/**
 * Parses assignments such as `window=512 verify=all`. Throws a Failure for an unknown setting or a
 * value of the wrong type. The channel checks the range.
 */
export function parseSettings(assignments: readonly string[]): Partial<ChannelSettings> {
  return withImpliedSettings(Object.fromEntries(assignments.map(parseSetting)));
}

function parseSetting(assignment: string): [string, string | number | boolean] {
  const [name = '', value = ''] = assignment.split(/=(.*)/s, 2);
  if (/^(ledger\.)?keepGigabytes$/.test(name))
    throw new Failure(
      'usage',
      `keepGigabytes is a setting of each orderer. Run \`verbatim network limit ${value}\`, which sets it and fits the channels to it.`,
    );
  if (!Object.hasOwn(defaultSettings, name)) {
    const names = Object.keys(defaultSettings).join(', ');
    throw new Failure('usage', `Unknown setting "${name}". Settings: ${names}. ${manualHint}`);
  }
  const isSwitch = typeof defaultSettings[name as keyof ChannelSettings] === 'boolean';
  const choices = isSwitch ? [true, false] : enumValues[name];
  const choice = choices?.find((choice) => String(choice) === value);
  if (choice !== undefined) return [name, choice];
  const isNumber = /^\d{1,15}$/.test(value) && Number(value) > 0;
  if (choices === undefined && isNumber) return [name, Number(value)];
  const expected = choices?.join(' or ') ?? 'a whole number above 0';
  throw new Failure('usage', `${name} must be ${expected}, not "${value}".`);
}
