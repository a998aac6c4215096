/** Which config can follow another one, whoever has approved it. */

import { isSameCounter } from '../counters.ts';
import { publicKeyId } from '../public-key.ts';
import { type ChannelConfig, type ConfigRejection, type NextConfig, rejection } from './config.ts';
import { windowMin } from './limits.ts';
import type { Consenter, Restart } from './membership.ts';
import type { ChannelSettings } from './settings.ts';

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
    `the last restart was less than ${restartIntervalMs / 1000} s ago, so the next may follow in ${waitSeconds} s`,
  );
}

/**
 * Why these settings should not be proposed, although earlier versions accepted them. A channel that has the hazard
 * already may keep it, so that its other settings can still be changed.
 */
export function findSettingsHazard(
  next: ChannelSettings,
  current?: ChannelSettings,
): string | undefined {
  const isNew = next.window < windowMin && (current?.window ?? windowMin) >= windowMin;
  return isNew ? `channel settings: window must be at least ${windowMin}` : undefined;
}
