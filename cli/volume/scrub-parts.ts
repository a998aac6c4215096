/** Finds what `verbatim server scrub` checks at one orderer: a running or a stopped one, for REST or for Fabric. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ScrubStepJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { fetchBody, ProblemError, parseJson, request } from '../../client/transport/request.ts';
import { readCounter, readCounterKey } from '../../counter/process/folder.ts';
import { journalOwner, readJoinBlock } from '../../fabric/channels/channel-folder.ts';
import { checkKeptKeys } from '../../fabric/channels/kept-keys.ts';
import { FileReading } from '../../fabric/settings/orderer-files.ts';
import { readOrdererSettings } from '../../fabric/settings/orderer-settings.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import { checkOrdererKeys } from '../../orderer/files/identity.ts';
import { explainStartError } from '../../orderer/files/start-error.ts';
import { findChannelFolders, genesisFile } from '../../orderer/host/channels/channel-folders.ts';
import { openOrdererFiles } from '../../orderer/host/rest/orderer.ts';
import { isCopiedFolder } from '../../orderer/recovery/incarnation.ts';
import { type CheckedChannel, wasStarted } from '../../orderer/scrub/channel-files.ts';
import { type StoppedChannel, withStoppedChannel } from '../../orderer/scrub/checked-channel.ts';
import {
  describeDamage,
  type OnMessage,
  repairTimeoutMs,
  type ScrubResult,
  scrubChannel,
} from '../../orderer/scrub/scrub-channel.ts';
import { type TakeStep, takeStep } from '../../orderer/scrub/steps.ts';
import { furtherChannelsIn, settingsNames } from '../backup/location.ts';
import type { ParticipationClient } from '../fabric/participation.ts';
import { asOwner, findLedgerProcess, readFolderConfig } from '../machine/orderer-folder.ts';
import { listChannels } from '../network/channels.ts';
import { fetchJson } from '../network/health.ts';
import { channelUrl } from '../network/home.ts';

/** One line of the output. */
export type ScrubbedPart = {
  /** Undefined for the first channel of a REST orderer, which includes its keys and settings. */
  readonly name: string | undefined;
  readonly scrub: (
    onMessage: OnMessage,
  ) => Promise<Omit<ScrubResult, 'blocks'> & { readonly blocks?: number }>;
};

const stepRequest = { type: 'application/octet-stream', timeoutMs: 30_000, bytesMax: 16 << 20 };
/** Blocks that are read in parallel. */
const concurrentReads = 16;
const startRemedy =
  'start this orderer and repeat the command, so that it repairs blocks and trees';

const filesPart = (
  name: string,
  damage: readonly Damage[],
  repaired: readonly Damage[] = [],
): ScrubbedPart => ({
  name,
  async scrub(onMessage) {
    for (const each of repaired) onMessage(`${describeDamage(each)}. It was repaired`);
    for (const each of damage) onMessage(describeDamage(each));
    return { damaged: damage.length };
  },
});

/** The error of `read` as the damage of this file. */
function damageOf(subject: string, read: () => unknown, remedy = ''): Damage[] {
  try {
    read();
    return [];
  } catch (error) {
    return [{ subject, why: `${(error as Error).message}${remedy}` }];
  }
}

/** A counter may run meanwhile. */
export function counterPart(folder: string): ScrubbedPart {
  const remedy = attempt(() => readCounterKey(folder))
    ? 'restart the counter'
    : 'list a new counter';
  const advice = `: ${remedy} (docs/backup.md, "When a counter fails")`;
  return filesPart(
    'counter',
    damageOf(folder, () => readCounter(folder), advice),
  );
}

function scrubStopped(
  stopped: StoppedChannel,
  onMessage: OnMessage,
  checkOwnFiles: (channel: CheckedChannel) => Damage[] = () => [],
): Promise<ScrubResult> {
  const scrub = async (channel: CheckedChannel): Promise<ScrubResult> => {
    const result = await scrubChannel((step) => takeStep(channel, step), onMessage, 0);
    if (result.damaged > 0) onMessage(startRemedy);
    if ((await wasStarted(channel.home)) && (await isCopiedFolder(channel.home)))
      onMessage(
        `${stopped.folder} or its file "boot" is a copy, so the next start distrusts the journal`,
      );
    const damage = checkOwnFiles(channel);
    for (const each of damage) onMessage(describeDamage(each));
    return { ...result, damaged: result.damaged + damage.length };
  };
  // The check creates files, which the orderer must be able to open.
  return asOwner(stopped.folder, () => withStoppedChannel(stopped, onMessage, scrub)).catch(
    (error) => {
      throw explainStartError(error, stopped.folder);
    },
  );
}

async function stoppedChannelsIn(parent: string, orderer: number): Promise<ScrubbedPart[]> {
  return (await findChannelFolders(parent)).map((name) => ({
    name: `channel ${name}`,
    async scrub(onMessage) {
      const folder = join(parent, name);
      if ((await readJoinBlock(folder)) !== undefined && !existsSync(join(folder, genesisFile)))
        return { blocks: 0, damaged: 0 };
      return scrubStopped({ folder, genesisFile: join(folder, genesisFile), orderer }, onMessage);
    },
  }));
}

export async function partsOfStopped(folder: string): Promise<ScrubbedPart[]> {
  if (!existsSync(folder)) throw new Error(`${folder} is missing`);
  const config = readFolderConfig(folder);
  const first = { folder, genesisFile: config.genesis, orderer: config.id };
  const openFiles = () =>
    openOrdererFiles(
      config,
      () => config,
      () => true,
      () => {},
    );
  const checkOwnFiles = ({ configs }: CheckedChannel) => [
    ...checkOrdererKeys(config, configs.newest.consenters),
    ...damageOf(folder, openFiles),
  ];
  return [
    { name: undefined, scrub: (onMessage) => scrubStopped(first, onMessage, checkOwnFiles) },
    ...(await stoppedChannelsIn(furtherChannelsIn(folder), config.id)),
  ];
}

/** `home` has the settings of the orderer, or is the folder of its ledgers. */
export async function partsOfStoppedFabric(home: string): Promise<ScrubbedPart[]> {
  const file = join(home, settingsNames.fabric);
  const settings = existsSync(file) ? readOrdererSettings(file, process.env) : undefined;
  const parent = settings?.ledgerFolder ?? home;
  const names = await findChannelFolders(parent);
  if (names.some((name) => findLedgerProcess(join(parent, name))))
    throw new Error('it is running. Name its admin port with --orderer');
  if (settings === undefined && names.length === 0) throw new Error(`${file} is missing`);
  const channels = await stoppedChannelsIn(parent, journalOwner);
  if (settings === undefined) return channels;
  const read = () => new FileReading(settings, undefined, []).read();
  const files = attempt(read);
  const damage = files
    ? checkKeptKeys(parent, files)
    : damageOf(home, read, ': restore it from a backup');
  return [filesPart('keys and settings', damage), ...channels];
}

const scrubRunning = (take: TakeStep, onMessage: OnMessage) =>
  scrubChannel(take, onMessage, repairTimeoutMs);

export async function partsOfRunningFabric(client: ParticipationClient): Promise<ScrubbedPart[]> {
  const { channels, damage, repaired } = await client.beginScrub();
  return [
    filesPart('keys and settings', damage, repaired),
    ...channels.map((name) => ({
      name: `channel ${name}`,
      scrub: (onMessage: OnMessage) => scrubRunning((step) => client.scrub(name, step), onMessage),
    })),
  ];
}

export async function partsOfRunning(url: string): Promise<ScrubbedPart[]> {
  const listed = await listChannels(url).catch((error) => {
    // Earlier versions have one channel, and no list.
    if (error instanceof ProblemError && error.problem.status === 404) return [];
    throw error;
  });
  const further = listed.filter((channel) => !channel.default).map(({ name }) => name);
  return [undefined, ...further].map((name) => ({
    name: name && `channel ${name}`,
    scrub: (onMessage) => scrubAt(channelUrl(url, name), onMessage),
  }));
}

async function scrubAt(url: string, onMessage: OnMessage): Promise<ScrubResult> {
  const take = async (step: number): Promise<ScrubStepJson> =>
    parseJson((await fetchBody(`${url}/v1/scrub?step=${step}`, stepRequest)).body);
  try {
    return await scrubRunning(take, onMessage);
  } catch (error) {
    const status = error instanceof ProblemError ? error.problem.status : 0;
    if (![401, 403, 404].includes(status)) throw error;
    const why =
      status === 404
        ? 'its version cannot check them'
        : 'set VERBATIM_TOKEN to a token with the role operator';
    onMessage(`kept blocks and all other files are not checked: ${why}`);
    return scrubRunning(await readBlocksInSteps(url), onMessage);
  }
}

/** Every version repairs a damaged block that a client has asked for. */
async function readBlocksInSteps(url: string) {
  const chain = await fetchJson<{ oldest?: string; height: string }>(`${url}/v1/chain`);
  const read = async (number: number): Promise<Damage[]> => {
    try {
      await (await request(`${url}/v1/blocks/${number}?transactions=none`, {})).body?.cancel();
      return [];
    } catch (error) {
      if (!(error instanceof ProblemError) || !['pruned', 'damaged-block'].includes(error.code))
        throw error;
      return error.code === 'pruned' ? [] : [{ subject: `block ${number}`, why: error.message }];
    }
  };
  return async (step: number): Promise<ScrubStepJson> => {
    const [first, end] = [Math.max(step, Number(chain.oldest ?? 0)), Number(chain.height)];
    const blocks = Math.min(concurrentReads, end - first);
    const found = await Promise.all(Array.from({ length: blocks }, (_, i) => read(first + i)));
    return { damage: found.flat(), blocks, next: first + concurrentReads, end };
  };
}
