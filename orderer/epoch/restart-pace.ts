/**
 * Limits how often one consenter can end the epoch by saying that it has lost its votes (protocol.md §9). Nobody can
 * check that claim, and each new epoch pauses the order and makes the first consenter the primary. So the interval
 * between two restarts of one consenter doubles with each further one within a day.
 *
 * This is a rule for configs that are not ordered yet: no correct orderer admits or attests one that breaks it.
 */

import type { ChannelConfig, NextConfig } from '../../ledger/config/config.ts';
import { hasSameContent } from '../../ledger/fabric/config-tree.ts';
import { equalBytes } from '../../ledger/protobuf.ts';

const dayMs = 24 * 60 * 60 * 1000;
const firstIntervalMs = 10_000;

/** A disk that fails, or an operator who tries several backups, causes a few restarts in a row. */
const promptRestartsMax = 4;

/** Why the next config must not be ordered at this time; undefined if it may. `configs`: up to the one in force. */
export function findRestartObstacle(
  configs: readonly ChannelConfig[],
  next: NextConfig,
  timeMs: number,
): string | undefined {
  const current = configs.at(-1) as ChannelConfig;
  const restarted = next.consenters.find(({ id, lastRestart }) => {
    const before = current.consenters.find((consenter) => consenter.id === id)?.lastRestart;
    return lastRestart !== undefined && !(before && equalBytes(before.nonce, lastRestart.nonce));
  });
  if (restarted === undefined) {
    // Under Fabric's rules such an update needs the signature of no administrator.
    const isEmpty =
      next.kind === 'fabric' && hasSameContent(current.fabricConfig, next.fabricConfig);
    return isEmpty ? 'the update changes nothing, and restarts no consenter' : undefined;
  }

  const times = new Set<number>();
  for (const { consenters } of configs) {
    const restartMs = consenters.find(({ id }) => id === restarted.id)?.lastRestart?.timeMs;
    if (restartMs !== undefined && restartMs > timeMs - dayMs) times.add(restartMs);
  }
  if (times.size < promptRestartsMax) return undefined;
  const intervalMs = firstIntervalMs * 2 ** (1 + times.size - promptRestartsMax);
  const waitMs = Math.max(...times) + intervalMs - timeMs;
  if (waitMs <= 0) return undefined;
  return `consenter ${restarted.id} was restarted ${times.size} times within a day, and may restart again in ${Math.ceil(waitMs / 1000)} s`;
}
