/** Tells the operator what the restart of a channel gives up, as far as the files on this machine show it. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Option } from 'commander';
import { lastConfigOf } from '../../fabric/participation/block-lookup.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { openLedgerReader, readDurableHeight } from '../../ledger/store/ledger-reader.ts';
import { type AcceptedLosses, isLossAccepted } from '../../orderer/restart/choose-blocks.ts';
import type { LocalRisks, RestartPoint } from '../../orderer/restart/operator/procedure.ts';
import { describeWriters } from '../channel/writers.ts';
import { parseOrdererId } from '../terminal/output.ts';

/** Parses the numbers of orderers after an option. */
export const collectOrderers = (
  text: string,
  others: true | readonly number[] | undefined,
): readonly number[] => [...(Array.isArray(others) ? others : []), parseOrdererId(text)];

export const acceptLossOption = () =>
  new Option(
    '--accept-loss [consenters...]',
    'go on although transactions that these consenters may have answered cannot be kept; without numbers, accept any loss',
  ).argParser(collectOrderers);

export const toAcceptedLosses = (flag: true | readonly number[] = []): AcceptedLosses =>
  flag === true ? 'all' : flag;

/** What this machine has of a channel. The lists are empty if the orderers run on other machines. */
export type LocalCopies = {
  /** The folders of the channel at all orderers, including those that were replaced or removed. */
  readonly folders: readonly string[];
  /** The orderers that are named as lost. `consenter`: its number in the config, if that lists it. */
  readonly lost: readonly {
    readonly id: number;
    readonly consenter: number | undefined;
    readonly folder: string;
  }[];
  /** The newest config that a command on this machine has put in force. */
  readonly recordedConfig?: ChannelConfig | undefined;
};

export const localRisksOf = ({ folders, lost, recordedConfig }: LocalCopies): LocalRisks => ({
  async describe(point) {
    const { height } = point;
    const lines: string[] = [];
    const later = await findLaterLedger(withReplacedLedgers(folders), point);
    if (later !== undefined) {
      const last = later.height - 1;
      const blocks = last === height ? `block ${last}` : `the blocks ${height} to ${last}`;
      lines.push(
        `It abandons ${blocks}, which the ledger in ${later.folder} has. Keep that folder: it may have the only copy.`,
      );
    }
    return [...lines, ...describeUndoneChanges(point, [later?.config, recordedConfig])];
  },
  async findAbandonedLedgers(point, acceptedLosses, lostOption) {
    const problems: string[] = [];
    for (const { id, consenter, folder } of lost) {
      if (isLossAccepted(acceptedLosses, consenter)) continue;
      const later = await findLaterLedger([folder], point);
      if (later === undefined) continue;
      const option = consenter === undefined ? '--accept-loss' : `--accept-loss ${consenter}`;
      problems.push(
        `Orderer ${id} is named as lost, but has the blocks up to ${later.height - 1} of channel "${point.config.channel}", and the others only those up to ${point.height - 1}. Do not name it with ${lostOption}, or give its blocks up with ${option}.`,
      );
    }
    return problems;
  },
});

/**
 * A ledger on this machine that goes on after the block at which a restart continues: one that a restore has moved
 * aside, or that of an orderer that takes no part. The restart abandons its later blocks. `config`: the one in force
 * after its newest block.
 */
type LaterLedger = {
  readonly folder: string;
  readonly height: number;
  readonly config: ChannelConfig;
};

/** These folders of a channel, and those into which `verbatim server restore` has moved their earlier ledgers. */
const withReplacedLedgers = (folders: readonly string[]): string[] =>
  folders.filter(existsSync).flatMap((folder) => {
    const replaced = readdirSync(folder).filter((name) => /^replaced-\d+$/.test(name));
    return [folder, ...replaced.map((name) => join(folder, name))];
  });

/** The longest of the ledgers in these folders, if one goes on after `point`. One that cannot be read is skipped. */
async function findLaterLedger(
  folders: readonly string[],
  point: RestartPoint,
): Promise<LaterLedger | undefined> {
  let longest: LaterLedger | undefined;
  for (const folder of folders) {
    const height = longest?.height ?? point.height;
    longest = (await readLater(folder, { ...point, height }).catch(() => undefined)) ?? longest;
  }
  return longest;
}

async function readLater(folder: string, point: RestartPoint): Promise<LaterLedger | undefined> {
  if (((await readDurableHeight(folder)) ?? Number.POSITIVE_INFINITY) <= point.height)
    return undefined;
  const ledger = await openLedgerReader(folder);
  const configAt = async (number: number) => channelConfig(nodeCrypto, await ledger.block(number));
  try {
    const { height } = ledger;
    if (height <= point.height) return undefined;
    // A ledger that an earlier restart has abandoned lacks the config block of that restart.
    if (!equalBytes((await configAt(point.config.block)).hash, point.config.hash)) return undefined;
    return { folder, height, config: await configAt(lastConfigOf(await ledger.block(height - 1))) };
  } finally {
    await ledger.close();
  }
}

/** The changes that were made after the last block of `point`. `known`: configs from elsewhere than the orderers. */
function describeUndoneChanges(
  { config, height }: RestartPoint,
  known: readonly (ChannelConfig | undefined)[],
): string[] {
  const [later] = known
    .filter((each) => each !== undefined)
    .filter(({ block, sequence }) => block >= height && sequence > config.sequence)
    .sort((a, b) => b.block - a.block);
  if (later === undefined) return [];
  const changes = [
    ...describeWriterChanges(config, later),
    ...describeAdministratorChanges(config, later),
    ...describeMemberChanges(config, later),
    ...describeSettingChanges(config, later),
  ];
  const heading = `Channel "${config.channel}": the config of block ${config.block} is in force again in place of that of block ${later.block}.`;
  if (later.fabricConfig !== undefined)
    changes.push(
      'Changes of organisations, policies and revoked certificates are not listed here.',
    );
  return changes.length === 0 ? [] : [heading, ...changes.map((change) => `  ${change}`)];
}

const missingIn = <Item>(list: readonly Item[], items: readonly Item[]): Item[] =>
  [...new Set(items)].filter((item) => !list.includes(item));

function describeWriterChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  // A change of the setting `writers` is listed with the other settings.
  if (config.settings.writers !== later.settings.writers) return [];
  const clientsOf = (each: ChannelConfig) =>
    describeWriters(each).flatMap(({ orderer, fingerprint }) => (orderer ? [] : fingerprint));
  const [restored, undone] = [clientsOf(config), clientsOf(later)];
  return [
    ...missingIn(undone, restored).map(
      (key) =>
        `Writer ${key} was removed, and can write again until \`verbatim network writers remove ${key} --channel ${config.channel}\`.`,
    ),
    ...missingIn(restored, undone).map((key) => `Writer ${key} was added, and cannot write now.`),
  ];
}

function describeAdministratorChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  const keysOf = ({ administrators }: ChannelConfig) =>
    administrators.map((identity) => describeCreator(nodeCrypto.sha256, identity).fingerprint);
  const [restored, undone] = [keysOf(config), keysOf(later)];
  return [
    ...missingIn(undone, restored).map(
      (key) => `Administrator ${key} was removed, and is an administrator again.`,
    ),
    ...missingIn(restored, undone).map(
      (key) => `Administrator ${key} was added, and is no administrator now.`,
    ),
  ];
}

function describeMemberChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  const ids = [...config.consenters, ...later.consenters].map(({ id }) => id);
  return [...new Set(ids)].flatMap((id) => {
    const [restored, undone] = [config, later].map(
      ({ consenters }) => consenters.find((member) => member.id === id)?.identity,
    );
    if (restored === undone) return [];
    if (restored === undefined) return `Orderer ${id} was added, and is not in the channel now.`;
    if (undone === undefined) return `Orderer ${id} was removed, and is in the channel again.`;
    return `Orderer ${id} got a new key, and its earlier one is valid again.`;
  });
}

function describeSettingChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  const undone: Readonly<Record<string, unknown>> = later.settings;
  return Object.entries(config.settings)
    .filter(([name, value]) => value !== undone[name])
    .map(([name, value]) => `The setting ${name} became ${undone[name]}, and is ${value} again.`);
}
