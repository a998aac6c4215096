/** Says before a change what cannot be undone, and how much memory and disk it needs, and asks on a terminal. */

import { Failure } from '../../base/failure.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import { boardRegistersOf } from '../../ledger/config/limits.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { smallestShareOf } from '../../orderer/host/channels/channel-memory.ts';
import { smallestShare, summaryBytesOf } from '../../orderer/pruning/disk-budget.ts';
import { hasSummaries } from '../../orderer/pruning/summary.ts';
import { askYesOrNo } from '../terminal/question.ts';

/** One sentence for each such change. */
export function describeFinalChanges(
  channel: string,
  before: ChannelSettings,
  requested: Partial<ChannelSettings>,
): string[] {
  const after = { ...before, ...requested };
  return [
    before.proofs &&
      !after.proofs &&
      `proofs=false ends the transparency log of channel ${channel} for good: no orderer proves its transactions any more, and proofs=true would begin another log. Saved proofs stay valid.`,
    before.pruning !== 'allowed' &&
      after.pruning === 'allowed' &&
      `Pruning is allowed in channel ${channel} for good: orderers with a limit delete old blocks, and duplicateWindow can never be raised again.`,
    after.pruning === 'allowed' &&
      after.duplicateWindow < before.duplicateWindow &&
      `duplicateWindow=${after.duplicateWindow} is final in channel ${channel}: it cannot be raised again, and an older transaction can be ordered a second time once it is pruned.`,
  ].filter((sentence) => sentence !== false);
}

/** Prints the sentences. Only a person at a terminal is asked, so that scripts need no answer. */
export async function confirmFinalChanges(
  sentences: readonly string[],
  isConfirmed = false,
): Promise<void> {
  if (sentences.length === 0) return;
  console.error(sentences.join('\n'));
  if (isConfirmed || !process.stdin.isTTY || !process.stdout.isTTY) return;
  if (!(await askYesOrNo('Go on?'))) throw new Failure('failed', 'Nothing was changed.');
}

/** The stored summary, the one that is served, and the next one with the IDs that it is made of. */
const summariesInMemory = 4;

function memoryOf(config: NextConfig): number {
  const { settings, faultModel } = config;
  const summaries = hasSummaries(config) ? summariesInMemory * summaryBytesOf(settings) : 0;
  return smallestShareOf(config, boardRegistersOf(settings.window, faultModel.n)) + summaries;
}

/** Only a channel that is pruned keeps less with `hardened`. */
function diskOf({ settings, consenters }: NextConfig): number {
  const hardened = settings.hardened || settings.pruning === 'forbidden';
  return smallestShare({ settings: { ...settings, hardened }, ordererCount: consenters.length });
}

/** A sentence for each need that grows, and is then several times that of the default settings. */
export function describeNeeds(before: NextConfig | undefined, after: NextConfig): string[] {
  const describe = (of: typeof memoryOf, muchBytes: number, what: string) =>
    of(after) > Math.max(muchBytes, before ? of(before) : 0)
      ? `Under load, each orderer can need ${(of(after) / 1e9).toFixed(1)} GB of ${what}.`
      : [];
  return [
    describe(memoryOf, 0.5e9, 'memory for this channel'),
    describe(diskOf, 10e9, 'disk for this channel, however much it prunes'),
  ].flat();
}
