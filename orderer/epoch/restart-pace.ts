/**
 * Limits how often one consenter can end the epoch by saying that it has lost its votes (protocol.md §9). Nobody can
 * check that claim, and each new epoch pauses the order. So the interval between two restarts of one consenter doubles
 * with each further one within a day. No correct orderer admits or attests a config that breaks this rule. A member's
 * change of its own part is recorded as a restart of its consenter, so both share the limit.
 *
 * A consortium has a second limit. Each restart adds a config block for ever, and anchors and proposals contain all of
 * them. At the daily limit, one faulty member could make these files too large within months, and then no change could
 * be proposed any more. So a member that has restarted often within a year gets only one restart a week.
 *
 * The times of earlier restarts are those of their blocks, which the primary chooses. A faulty one could date each
 * restart back, so that none counts as one of today. Therefore such epochs begin with each consenter as primary in turn.
 *
 * They do so by skipping the views below c mod n, where c counts the configs: all replicas suspect those from the
 * start. So a correct primary has the first turn in one of every f+1 such epochs. In `hybrid` this rule needs
 * `hardened`, and `crash` does without it.
 */

import type { ChannelConfig, NextConfig } from '../../ledger/config/config.ts';
import { hasSameContent } from '../../ledger/fabric/config-tree.ts';
import type { View } from '../consensus/types.ts';
import type { Epoch } from './epoch.ts';

const dayMs = 24 * 60 * 60 * 1000;
const firstIntervalMs = 10_000;

/** A disk that fails, or an operator who tries several backups, causes a few restarts in a row. */
const promptRestartsMax = 4;

const yearMs = 365 * dayMs;
const weekMs = 7 * dayMs;
/** A monthly change of keys leaves twenty restarts for failures. */
const yearlyRestartsMax = 32;

/** The view in which the replicas begin to order. It is 0 unless the restart of a consenter has begun the epoch. */
export function firstViewOf({ config, timeMs }: Pick<Epoch, 'config' | 'timeMs'>): View {
  const { consenters, faultModel, settings, sequence } = config;
  // In `hybrid` the first view disregards earlier votes, so no replica may run a version that casts them.
  const isRotating = faultModel.name === 'hybrid' ? settings.hardened : faultModel.b > 0;
  const isRestart = consenters.some(({ lastRestart }) => lastRestart?.timeMs === timeMs);
  return isRotating && isRestart ? sequence % consenters.length : 0;
}

/** Why the next config must not be ordered at this time; undefined if it may. `configs`: up to the one in force. */
export function findRestartObstacle(
  configs: readonly ChannelConfig[],
  next: NextConfig,
  timeMs: number,
): string | undefined {
  const current = configs.at(-1)!;
  const restarted = next.consenters.find(({ id, lastRestart }) => {
    const before = current.consenters.find((consenter) => consenter.id === id)?.lastRestart;
    // The time tells a new request, because a faulty consenter can repeat its nonce.
    return lastRestart !== undefined && lastRestart.timeMs !== before?.timeMs;
  });
  if (restarted === undefined) {
    // Under Fabric's rules such an update needs the signature of no administrator.
    const isEmpty =
      next.kind === 'fabric' && hasSameContent(current.fabricConfig, next.fabricConfig);
    return isEmpty
      ? "the update changes nothing, and is no consenter's request for a new epoch"
      : undefined;
  }

  const times = new Set<number>();
  for (const { consenters } of configs) {
    // A member does not inherit the count of the one whose number it has taken over.
    const same = consenters.find(
      ({ id, mspId }) =>
        id === restarted.id && (next.consortium === undefined || mspId === restarted.mspId),
    );
    if (same?.lastRestart !== undefined) times.add(same.lastRestart.timeMs);
  }
  const lastMs = [...times].reduce((latest, each) => Math.max(latest, each), 0);
  const countWithin = (periodMs: number) =>
    [...times].filter((at) => at > timeMs - periodMs).length;
  const findWait = (count: number, period: string, intervalMs: number) =>
    timeMs < lastMs + intervalMs
      ? `consenter ${restarted.id} has begun a new epoch ${count} times within a ${period}, and may do so again in ${Math.ceil((lastMs + intervalMs - timeMs) / 1000)} s`
      : undefined;

  const [inYear, inDay] = [countWithin(yearMs), countWithin(dayMs)];
  if (next.consortium !== undefined && inYear >= yearlyRestartsMax)
    return findWait(inYear, 'year', weekMs);
  if (inDay < promptRestartsMax) return undefined;
  return findWait(inDay, 'day', firstIntervalMs * 2 ** (1 + inDay - promptRestartsMax));
}
