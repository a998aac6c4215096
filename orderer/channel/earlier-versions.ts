/** What a channel does only because some of its orderers may run an earlier version. */
import type { NextConfig } from '../../ledger/config/config.ts';
import {
  earlierConsentersMax,
  earlierIdsMax,
  fastPathProtocolMin,
  largeChannelProtocolMin,
  largeWindowProtocolMin,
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
  { transport, epoch: { config } }: Dependencies,
  next: NextConfig,
  peers: readonly PeerId[],
): string | undefined {
  /** Names each of those peers that is not connected, or speaks an earlier protocol. */
  function findUnfit(protocolMin: number, change: string, among = peers): string | undefined {
    const unfit = among.flatMap((peer) => {
      const name = `orderer ${config.consenters[peer]?.id}`;
      if (!transport.isConnected(peer)) return `${name} is not connected`;
      const { protocol } = transport.peerInfo(peer);
      return protocol < protocolMin ? `${name} runs an earlier version` : [];
    });
    if (unfit.length === 0) return undefined;
    return `${change} only while all orderers run a version that knows it: ${unfit.join(', ')}`;
  }
  const obstacles: (string | undefined)[] = [];
  // An earlier version would find a config with more consenters invalid, and stay in this epoch. A consortium has no
  // such version, and a member must not block a change by staying away.
  const isLarge = ({ consenters }: NextConfig) => consenters.length > earlierConsentersMax;
  if (isLarge(next) && !isLarge(config) && config.consortium === undefined) {
    const change = `a channel can get more than ${earlierConsentersMax} consenters`;
    obstacles.push(findUnfit(largeChannelProtocolMin, change));
  }
  const gate = versionGateOf(next.settings);
  if (gate !== undefined && gate.protocolMin > (versionGateOf(config.settings)?.protocolMin ?? 0)) {
    const change = `${gate.setting} can be set to ${next.settings[gate.setting]}`;
    obstacles.push(findUnfit(gate.protocolMin, change));
  }
  // An earlier version could not open the channel until its upgrade. One that is absent orders nothing anyway.
  const hasManyIds = ({ settings }: NextConfig) =>
    settings.duplicateWindow + settings.blockEnvelopesMax > earlierIdsMax;
  if (hasManyIds(next) && !hasManyIds(config)) {
    const change = `duplicateWindow and blockEnvelopesMax together can exceed ${earlierIdsMax}`;
    const connected = peers.filter((peer) => transport.isConnected(peer));
    obstacles.push(findUnfit(largeWindowProtocolMin, change, connected));
  }
  return obstacles.find((obstacle) => obstacle !== undefined);
}
