/** The orderers of the channel, as this one sees them. The status of a peer is not verified. */
import type { Check, ClusterStatus, Member, MemberRole } from '../../api/port.ts';
import { faultsTolerated, quorumSize } from '../../ledger/certificate.ts';
import type { Status } from '../consensus/pbft/message.ts';
import { newestProtocol } from '../encoding/protocol-versions.ts';
import type { ApiDependencies } from './dependencies.ts';
import { readinessChecks } from './readiness-checks.ts';

type VoterState = Pick<Status, 'view' | 'requestedView' | 'recovering'>;

/** A peer lags if it lacks blocks that this orderer had so long ago. */
const lagSeconds = 5;

export function clusterStatus(dependencies: ApiDependencies): ClusterStatus {
  const { epochs, durability, metrics } = dependencies;
  const { channel, self, transport } = epochs;
  const { replica, config } = channel;
  const n = config.consenters.length;
  const checks = readinessChecks(dependencies);
  const { liveFiles: _, ...local } = dependencies.localStatus?.() ?? {};
  return {
    self: config.consenters[self]?.id ?? 0,
    n,
    f: faultsTolerated(n),
    quorum: quorumSize(n),
    view: replica.view,
    primary: config.consenters[replica.view % n]?.id ?? 0,
    role: self < 0 ? 'following' : roleOf(replica, self, n),
    transactionsPerSecond: Math.round(metrics.perSecond('envelopes') * 10) / 10,
    provider: transport.name,
    durability,
    members: members(dependencies, checks),
    ...local,
  };
}

function roleOf(state: VoterState, peer: number, n: number): Exclude<MemberRole, 'unreachable'> {
  if (state.recovering) return 'recovering';
  if (state.requestedView > state.view) return 'changing';
  return state.view % n === peer ? 'primary' : 'backup';
}

function members(dependencies: ApiDependencies, checks: readonly Check[]): Member[] {
  const { epochs, endpoints, store, metrics, version } = dependencies;
  const { channel, self, transport } = epochs;
  const { replica, config } = channel;
  const n = config.consenters.length;
  const suspicions = metrics.withPrefix('suspicions.');
  const failed = checks.filter(({ pass }) => !pass);
  const withoutStatus = { view: replica.view, requestedView: replica.view, recovering: false };
  return config.consenters.map(({ id, mspId, identity }, peer) => {
    const isSelf = peer === self;
    const status = isSelf ? replica : replica.peers[peer]?.status;
    const info = isSelf ? undefined : transport.peerInfo(peer);
    const connected = isSelf || transport.isConnected(peer);
    const height = isSelf ? store.height : channel.heightAt(status?.certified ?? 0);
    return {
      id,
      mspId,
      endpoint: endpoints()[id] ?? '',
      publicKey: identity,
      connected,
      version: info?.release ?? version,
      protocol: info?.protocol ?? newestProtocol,
      height,
      lag: Math.max(0, store.height - height),
      view: status?.view ?? 0,
      role: connected ? roleOf(status ?? withoutStatus, peer, n) : 'unreachable',
      provider: info?.provider ?? transport.name,
      suspicions: suspicions
        .filter(([[, orderer]]) => orderer === String(id))
        .map(([[reason = ''], count]) => ({ reason, count })),
      isSuspected: replica.view % n === peer && replica.suspectedView >= replica.view,
      notReady: isSelf ? failed.map(describeCheck) : peerProblems(dependencies, peer, failed),
    };
  });
}

function describeCheck({ name, observed, limit, hint }: Check): string {
  const values = limit === undefined ? observed : `${observed}, limit ${limit}`;
  return `The check ${name} fails (${values})${hint ? `: ${hint}` : ''}.`;
}

/** `failed`: the failed checks of this orderer. */
function peerProblems(
  { epochs, store, metrics }: ApiDependencies,
  peer: number,
  failed: readonly Check[],
): string[] {
  const { channel, self, transport } = epochs;
  if (self < 0) return ['This orderer is not a consenter, and has no connection to it.'];
  if (!transport.isConnected(peer)) {
    const { problem } = transport.peerInfo(peer);
    return [`This orderer has no connection to it${problem === undefined ? '' : `: ${problem}`}.`];
  }
  const status = channel.replica.peers[peer]?.status;
  if (status === undefined) return ['It has not reported its status yet.'];
  const height = channel.heightAt(status.certified);
  const earlierHeight = metrics.statistics.samples.at(-lagSeconds)?.height ?? 0;
  return [
    status.recovering && 'It may have lost votes, and does not vote until a new epoch begins.',
    epochs.backlog.isSilent(peer) && 'It is connected, but has stopped reporting its status.',
    status.isAwaitingPeerHistory && 'It has just started, and does not vote yet.',
    status.requestedView > status.view && `It is changing to view ${status.requestedView}.`,
    height < earlierHeight && `It lags behind: its height is ${height} of ${store.height}.`,
    failed.some(({ name }) => name === 'quorum') && 'This orderer sees no quorum that votes.',
  ].filter((sentence) => sentence !== false);
}
