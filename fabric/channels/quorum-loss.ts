/** Protects Raft channels from an administrator's mistake. */
import type { FabricConfig } from '../../ledger/channel/fabric/config.ts';
import type { Consenter } from '../../ledger/channel/fabric/values.ts';
import type { Channel } from './channel.ts';

/**
 * Fabric's Raft orderers refuse a change of the consenters after which no majority of them runs.
 * Only the orderer that receives the update checks that: each one has other connections.
 */
export function findQuorumLoss(
  { name, config, consenters }: Channel,
  next: FabricConfig,
): string | undefined {
  const isIn = (other: FabricConfig) => (consenter: Consenter) =>
    other.consenters.some((each) => each.clientTlsCertificate === consenter.clientTlsCertificate);
  const hasAdded = !next.consenters.every(isIn(config));
  // A channel of one or two consenters cannot grow without a pause.
  if (hasAdded ? next.consenters.length <= 2 : config.consenters.every(isIn(next)))
    return undefined;
  const active = config.consenters.filter((_, position) => consenters.active[position]);
  // Without a majority now, this orderer has just started, or nothing is ordered anyway.
  if (2 * active.length <= config.consenters.length) return undefined;
  if (2 * active.filter(isIn(next)).length > next.consenters.length) return undefined;
  return [
    `error applying config update to existing channel '${name}'`,
    'consensus metadata update for channel config update is invalid',
    `${active.length} out of ${config.consenters.length} nodes are alive, configuration will result in quorum loss`,
  ].join(': ');
}
