/** Which config can follow another one, whoever has approved it. */

import { isSameCounter } from '../counters.ts';
import { publicKeyId } from '../public-key.ts';
import { type ChannelConfig, type ConfigRejection, type NextConfig, rejection } from './config.ts';
import { summaryBytesMax, windowMin } from './limits.ts';
import type { Consenter, Restart } from './membership.ts';
import { type ChannelSettings, decidedBytesMax, defaultSettings } from './settings.ts';

export function checkTransition(
  current: ChannelConfig,
  next: NextConfig,
): ConfigRejection | undefined {
  const { settings } = next;
  const { pruning, duplicateWindow } = current.settings;
  if (pruning === 'allowed' && settings.pruning !== 'allowed')
    return rejection('config-invalid', 'pruning cannot be forbidden again: blocks may be gone');
  if (pruning === 'allowed' && settings.duplicateWindow > duplicateWindow)
    return rejection('config-invalid', 'duplicateWindow cannot grow once pruning is allowed');
  return checkStayingConsenters(current, next);
}

/**
 * New consenters have no blocks yet, and may never start. The entry of a replaced counter may be
 * wrong. So the consenters that stay as they are must form the quorum of the new config.
 */
function checkStayingConsenters(
  current: ChannelConfig,
  { consenters, faultModel: { name, quorum } }: NextConfig,
): ConfigRejection | undefined {
  const tooFew = (count: number, what: string) =>
    rejection(
      'config-invalid',
      `only ${count} of the new consenters ${what}, ${quorum} are required: change fewer at a time`,
    );
  const previous = ({ id, identity }: Consenter) =>
    current.consenters.find(
      (other) => other.id === id && publicKeyId(other.identity) === publicKeyId(identity),
    );
  const staying = consenters.filter((consenter) => previous(consenter) !== undefined);
  if (staying.length < quorum) return tooFew(staying.length, 'are consenters now');
  if (name !== 'hybrid' || current.faultModel.name !== 'hybrid') return undefined;
  const keeping = staying.filter((next) => isSameCounter(previous(next)?.counter, next.counter));
  return keeping.length < quorum ? tooFew(keeping.length, 'keep their counter') : undefined;
}

/**
 * Minimum time between two restarts of one consenter. Each restart ends an epoch, so frequent ones
 * would stall the channel.
 */
const restartIntervalMs = 10_000;

/** A consenter that restarts begins a new epoch by giving itself a new nonce of this length. */
export const restartNonceBytes = 24;

export function checkRestartInterval(
  lastRestart: Restart | undefined,
  blockTimeMs: number,
): ConfigRejection | undefined {
  if (lastRestart === undefined || blockTimeMs >= lastRestart.timeMs + restartIntervalMs)
    return undefined;
  const waitSeconds = Math.ceil((lastRestart.timeMs + restartIntervalMs - blockTimeMs) / 1000);
  return rejection(
    'restart-too-soon',
    `this consenter has begun a new epoch less than ${restartIntervalMs / 1000} s ago, and may begin the next in ${waitSeconds} s`,
  );
}

/**
 * Why these settings should not be proposed, although earlier versions accepted them. A channel that has the hazard
 * already may keep it, so that its other settings can still be changed. This also judges the ordered terms of a
 * consortium, so it must never get stricter. New rules belong to `../updates/proposed-update.ts`.
 */
export function findSettingsHazard(
  next: ChannelSettings,
  current?: ChannelSettings,
): string | undefined {
  const isNew = next.window < windowMin && (current?.window ?? windowMin) >= windowMin;
  return isNew ? `channel settings: window must be at least ${windowMin}` : undefined;
}

/** The highest `blockEnvelopesMax` with which the summary of a pruned channel can hold the IDs of `window` blocks. */
export function summarizedEnvelopesMax(settings: ChannelSettings): number {
  const { hardened, pruning, window } = settings;
  // An ID has 32 bytes, and the smallest envelope has more than half as many.
  const areBlocksSmall = 2 * window * decidedBytesMax(settings) <= summaryBytesMax;
  if (!hardened || pruning === 'forbidden' || areBlocksSmall) return Number.POSITIVE_INFINITY;
  // One MiB is left for the lengths, and for the start of the Merkle tree.
  return Math.floor((summaryBytesMax - 2 ** 20) / 32 / window);
}

export const fitsSummary = (settings: ChannelSettings): boolean =>
  settings.blockEnvelopesMax <= summarizedEnvelopesMax(settings);

/** Like `findSettingsHazard`, but only for a config that is not ordered yet. Without a summary, nothing is pruned. */
export function findSummaryHazard(next: ChannelSettings, current = defaultSettings) {
  if (fitsSummary(next) || !fitsSummary(current)) return undefined;
  return `channel settings: with pruning and a window of ${next.window}, blockEnvelopesMax must be at most ${summarizedEnvelopesMax(next)}`;
}
