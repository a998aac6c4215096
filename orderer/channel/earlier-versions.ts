/** What a channel does only because some of its orderers may run an earlier version. */
import type { NextConfig } from '../../ledger/config/config.ts';
import {
  earlierConsentersMax,
  fastPathProtocolMin,
  largeChannelProtocolMin,
  versionGateOf,
} from '../encoding/protocol-versions.ts';
import type { PeerId } from '../transport/transport.ts';
import type { ChannelDependencies } from './dependencies.ts';

type Dependencies = Pick<ChannelDependencies, 'transport' | 'epoch'>;

/** Call for a connected peer. One that does not know the frame of `SignatureDemand` would take it for an attack. */
export function knowsSignatureDemand({ transport }: Dependencies, peer: PeerId): boolean {
  return transport.peerInfo(peer).protocol >= fastPathProtocolMin;
}

/** Why the versions of these peers do not allow the next config; undefined if they do. */
export function findVersionObstacle(
  dependencies: Dependencies,
  next: NextConfig,
  peers: readonly PeerId[],
): string | undefined {
  return (
    findSizeObstacle(dependencies, next, peers) ?? findSettingObstacle(dependencies, next, peers)
  );
}

/** An earlier version would find a config with more consenters invalid, and stay in this epoch. */
function findSizeObstacle(
  dependencies: Dependencies,
  next: NextConfig,
  peers: readonly PeerId[],
): string | undefined {
  const isLarge = ({ consenters }: NextConfig) => consenters.length > earlierConsentersMax;
  const { config } = dependencies.epoch;
  // A consortium has no earlier version, and a member must not block a change by staying away.
  if (!isLarge(next) || isLarge(config) || config.consortium !== undefined) return undefined;
  const obstacles = describeUnfitPeers(dependencies, peers, largeChannelProtocolMin);
  if (obstacles.length === 0) return undefined;
  return `a channel can get more than ${earlierConsentersMax} consenters only while all orderers run a version that supports them: ${obstacles.join(', ')}`;
}

/** A setting that earlier versions do not know needs the support of these peers. */
function findSettingObstacle(
  dependencies: Dependencies,
  next: NextConfig,
  peers: readonly PeerId[],
): string | undefined {
  const gate = versionGateOf(next.settings);
  const current = versionGateOf(dependencies.epoch.config.settings);
  if (gate === undefined || gate.protocolMin <= (current?.protocolMin ?? 0)) return undefined;
  const obstacles = describeUnfitPeers(dependencies, peers, gate.protocolMin);
  if (obstacles.length === 0) return undefined;
  return `${gate.setting} can be set to ${next.settings[gate.setting]} only while all orderers run a version that knows it: ${obstacles.join(', ')}`;
}

/** Names each of these peers that is not connected, or speaks an earlier protocol. */
function describeUnfitPeers(
  { transport, epoch }: Dependencies,
  peers: readonly PeerId[],
  protocolMin: number,
): string[] {
  return peers.flatMap((peer) => {
    const name = `orderer ${epoch.config.consenters[peer]?.id}`;
    if (!transport.isConnected(peer)) return `${name} is not connected`;
    const { protocol } = transport.peerInfo(peer);
    return protocol < protocolMin ? `${name} runs an earlier version` : [];
  });
}
