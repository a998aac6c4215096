/** Sets `ledger.keepGigabytes` at the orderers, and gives all channels the settings with which that limit holds. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import {
  fitsShare,
  fitToShare,
  haveSameWindows,
  largestBlockOf,
  smallestShare,
  windowsOf,
} from '../../orderer/pruning/disk-budget.ts';
import { asOwner, readFolderConfig } from '../machine/orderer-folder.ts';
import { prepareSettings } from '../network/orderer-settings.ts';
import { restRemedy } from '../network/recommended-settings.ts';
import { Failure } from '../terminal/failure.ts';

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
export function fitChannels(configs: readonly ChannelConfig[], gigabytes: number): ChannelFit[] {
  const shareBytes = (gigabytes * 1e9) / configs.length;
  const toLimit = (bytes: number): number => (bytes * configs.length) / 1e9;
  return configs.map((config) => {
    const { channel, settings, consenters } = config;
    const count = consenters.length;
    if (config.fabricConfig !== undefined)
      throw new Failure('usage', "Fabric's channels are never pruned, so they can have no limit.");
    if (!settings.hardened)
      throw new Failure(
        'failed',
        `Channel ${channel} lacks the setting hardened, and so keeps whole blocks for its duplicate window, whatever the limit is. Run ${restRemedy(channel)} first. Nothing was changed.`,
      );
    const fitted = fitToShare(settings, count, shareBytes);
    const { window, blockBytesPreferred } = fitted;
    if (!fitsShare(fitted, count, shareBytes))
      throw new Failure(
        'usage',
        `The limit is too small for channel ${channel}: it must be at least ${toLimit(smallestShare(fitted, count, blockBytesPreferred))} GB. Nothing was changed.`,
      );
    const notes = [
      `Channel ${channel} keeps at least its newest ${2 * window} blocks, which are filled up to ${blockBytesPreferred} bytes.`,
    ];
    if (!fitsShare(fitted, count, shareBytes, largestBlockOf(fitted)))
      notes.push(
        `Larger transactions are accepted, but many of them at once can need a limit of ${toLimit(smallestShare(fitted, count, largestBlockOf(fitted)))} GB.`,
      );
    const isInForce = settings.pruning === 'allowed' && haveSameWindows(settings, fitted);
    const change = isInForce ? undefined : ({ pruning: 'allowed', ...windowsOf(fitted) } as const);
    return { config, change, notes };
  });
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
