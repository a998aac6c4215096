/** Says how much memory and disk a config needs, so that nobody signs one for which the machines are too small. */
import type { NextConfig } from '../../ledger/config/config.ts';
import { boardRegistersOf } from '../../ledger/config/limits.ts';
import { smallestShareOf } from '../../orderer/host/channels/channel-memory.ts';
import { smallestShare, summaryBytesOf } from '../../orderer/pruning/disk-budget.ts';
import { hasSummaries } from '../../orderer/pruning/summary.ts';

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
