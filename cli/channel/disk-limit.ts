/** Sets `ledger.keepGigabytes` at the orderers, and gives all channels the settings with which that limit holds. */
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import {
  fitsShare,
  fitToShare,
  haveSameWindows,
  limitCommandFor,
  lowestShares,
  sizingOf,
  windowNames,
  windowsOf,
} from '../../orderer/pruning/disk-budget.ts';
import { limitBytesOf } from '../../orderer/settings/config.ts';
import { asOwner, listOrdererFolders, readFolderConfig } from '../machine/orderer-folder.ts';
import { findAddedChannels } from '../network/home.ts';
import { prepareSettings } from '../network/orderer-settings.ts';
import { restRemedy } from '../network/recommended-settings.ts';
import type { Administration } from './administration.ts';

/** A limit, and how many channels share it. */
type Limit = { readonly bytes: number; readonly channelCount: number };

/** What a limit means for one channel. `change` is undefined if its settings fit already. */
export type ChannelFit = {
  readonly config: ChannelConfig;
  readonly change: Partial<ChannelSettings> | undefined;
  /** For the operator. */
  readonly notes: readonly string[];
};

/** The threads of further channels get changed settings within this time. */
const threadDelayMs = 1_000;

/** Each channel gets an equal share. Throws a Failure if the limit cannot hold. */
export function fitChannel(config: ChannelConfig, { bytes, channelCount }: Limit): ChannelFit {
  const { channel, settings } = config;
  if (config.fabricConfig !== undefined)
    throw new Failure('usage', "Fabric's channels are never pruned, so they can have no limit.");
  if (!settings.hardened)
    throw new Failure(
      'failed',
      `Channel ${channel} lacks the setting hardened, and so keeps whole blocks for its duplicate window, whatever the limit is. ${config.consortium ? `Propose hardened=true for it with \`verbatim consortium propose settings\`` : `Run ${restRemedy(channel)}`} first. Nothing was changed.`,
    );
  const fitted = fitToShare(sizingOf(config), bytes / channelCount);
  const lowest = lowestShares(sizingOf(config));
  const toGigabytes = (shareBytes: number): number => (shareBytes * channelCount) / 1e9;
  if (fitted === undefined)
    throw new Failure(
      'usage',
      `The limit is too small for channel ${channel}: it must be at least ${toGigabytes(lowest.bytes)} GB. Nothing was changed.`,
    );
  const { window, blockBytesPreferred, envelopeBytesMax } = fitted;
  const notes = [
    `Channel ${channel} keeps at least its newest ${2 * window} blocks, which are filled up to ${blockBytesPreferred} bytes.`,
  ];
  if (bytes / channelCount < lowest.forLargestTransactions)
    notes.push(
      `It rejects transactions of more than ${envelopeBytesMax} bytes. A limit of ${toGigabytes(lowest.forLargestTransactions)} GB has room for the largest ones.`,
    );
  const isInForce = settings.pruning === 'allowed' && haveSameWindows(settings, fitted);
  const change = isInForce ? undefined : ({ pruning: 'allowed', ...windowsOf(fitted) } as const);
  return { config, change, notes };
}

/** The lowest limit in the settings that this machine has of the orderers. Undefined if none has a limit. */
export function findLimit({ home, local }: Administration): Limit | undefined {
  // The folders here may then be those of another network.
  if (local === undefined && process.env['VERBATIM_API']) return undefined;
  const bytes = Math.min(
    ...listOrdererFolders(home).flatMap(
      (folder) => attempt(() => limitBytesOf(readFolderConfig(folder))) ?? [],
    ),
  );
  const channelCount = 1 + findAddedChannels(home).length;
  return Number.isFinite(bytes) ? { bytes, channelCount } : undefined;
}

const holdsIn = (config: ChannelConfig, { bytes, channelCount }: Limit): boolean =>
  config.settings.pruning === 'allowed' && fitsShare(sizingOf(config), bytes / channelCount);

/**
 * For a change that allows pruning and chooses no windows: those with which a limit holds that was set by hand.
 * Undefined if it holds anyway, or if it cannot.
 */
export function fitToOwnLimit(
  config: ChannelConfig,
  requested: Partial<ChannelSettings>,
  limit: Limit | undefined,
): ChannelFit | undefined {
  if (requested.pruning !== 'allowed' || windowNames.some((name) => name in requested)) return;
  const changed = { ...config, settings: { ...config.settings, ...requested } };
  if (limit === undefined || holdsIn(changed, limit)) return undefined;
  return attempt(() => fitChannel(changed, limit));
}

/** After a change of a channel. Undefined if the orderers have no limit, or if it holds. */
export function describeUnfitLimit(config: ChannelConfig, limit: Limit | undefined) {
  if (limit === undefined || holdsIn(config, limit)) return undefined;
  const sizing = { ...sizingOf(config), settings: { ...config.settings, hardened: true } };
  const bytes = Math.max(limit.bytes, limit.channelCount * lowestShares(sizing).bytes);
  return `With the settings of channel ${config.channel}, the orderers can exceed their limit for the disk. For a limit that holds, run ${limitCommandFor(bytes)}.`;
}

/**
 * Writes the limit into the settings in these folders, and returns when running orderers have read it. Throws a
 * Failure, before it changes anything, if a variable overrides the file.
 */
export async function writeLimit(folders: readonly string[], keepGigabytes: number): Promise<void> {
  const writes = folders.map((folder) =>
    prepareSettings([folder], (settings) => {
      const { ledger } = settings as { readonly ledger?: object };
      const changed = { ...settings, ledger: { ...ledger, keepGigabytes } };
      if (readFolderConfig(folder, JSON.stringify(changed)).ledger.keepGigabytes === keepGigabytes)
        return changed;
      throw new Failure(
        'configuration',
        `The variable VERBATIM_LEDGER_KEEP_GIGABYTES overrides the limit of ${folder}. Remove it, or give it the same value.`,
      );
    }),
  );
  for (const [index, write] of writes.entries()) await asOwner(folders[index]!, write);
  if (folders.length > 0) await sleep(liveFilesAgeMaxMs + threadDelayMs);
}
