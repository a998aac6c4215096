/** The orderers of the channel, as this one sees them. The status of a peer is not verified. */
import type { ClusterJson, MemberJson } from '../../api/formats/json-types.ts';
import type { Check } from '../../api/port.ts';
import { describeTolerance } from '../../ledger/fault-model.ts';
import type { Channel } from '../channel/channel.ts';
import { roleOf } from '../consensus/status.ts';
import { newestProtocol } from '../encoding/protocol-versions.ts';
import { counterStatus, hasCounter } from './counter-status.ts';
import type { ApiDependencies } from './dependencies.ts';
import { readinessChecks } from './readiness-checks.ts';

/** A peer lags if it lacks blocks that this orderer had so long ago. */
const lagSeconds = 5;

export function clusterStatus(dependencies: ApiDependencies): ClusterJson {
  const { epochs, durability, metrics } = dependencies;
  const { channel, self } = epochs;
  const { consensus, config, transport } = channel;
  const { faultModel } = config;
  const { n, f, quorum } = faultModel;
  return {
    self: config.consenters[self]?.id ?? 0,
    ...{ n, f, quorum },
    faultModel: { ...faultModel, tolerance: describeTolerance(faultModel) },
    view: String(consensus.view),
    primary: config.consenters[consensus.primary]?.id ?? 0,
    role: self < 0 ? 'following' : roleOf(consensus, self),
    transactionsPerSecond: Math.round(metrics.statistics.transactionsPerSecond * 10) / 10,
    provider: transport.name,
    durability,
    fastPath: config.settings.fastPath,
    strictBlocks: config.settings.strictBlocks,
    hardened: config.settings.hardened,
    proofs: config.settings.proofs,
    ...(hasCounter(epochs) && { counter: counterStatus(epochs) }),
    members: members(dependencies),
  };
}

/** 0 until the peer has reported in this epoch, because it may lack any number of blocks. */
export function reportedHeight(channel: Channel, peer: number): number {
  const status = channel.consensus.peers[peer]?.status;
  return status === undefined ? 0 : channel.heightAt(status.certified);
}

function members(dependencies: ApiDependencies): MemberJson[] {
  const { epochs, endpoints, store, metrics, version } = dependencies;
  const { channel, self } = epochs;
  const { consensus, config, transport } = channel;
  const suspicions = metrics.withPrefix('suspicions.');
  const failed = readinessChecks(dependencies).filter(({ pass }) => !pass);
  return config.consenters.map(({ id, mspId, identity }, peer) => {
    const isSelf = peer === self;
    const status = isSelf ? consensus : consensus.peers[peer]?.status;
    const info = isSelf ? undefined : transport.peerInfo(peer);
    const connected = isSelf || transport.isConnected(peer);
    const height = isSelf ? store.height : reportedHeight(channel, peer);
    const reasons = isSelf ? failed.map(toReason) : peerProblems(dependencies, peer, failed);
    return {
      id,
      mspId,
      endpoint: endpoints()[id] ?? '',
      publicKey: identity,
      connected,
      version: info?.release ?? version,
      protocol: info?.protocol ?? newestProtocol,
      height: String(height),
      lag: String(Math.max(0, store.height - height)),
      view: String(status?.view ?? 0),
      role: connected ? roleOf(consensus, peer) : 'unreachable',
      provider: info?.provider ?? transport.name,
      suspicions: suspicions
        .filter(([[, orderer]]) => orderer === String(id))
        .map(([[reason = ''], count]) => ({ reason, count })),
      isSuspected:
        consensus.primary === peer &&
        consensus.suspectedView >= consensus.view &&
        consensus.suspicionCause !== undefined,
      ...(connected && status?.lacksCounter === true && { lacksCounter: true }),
      notReady: reasons.map(({ text }) => text),
      notReadyCodes: reasons.map(({ code }) => code),
    };
  });
}

/** Why a member is not ready: a code for programs, and a sentence for people. */
type Reason = { readonly code: string; readonly text: string };

const reason = (code: string, text: string): Reason => ({ code, text });

function toReason({ name, observed, limit, hint }: Check): Reason {
  const values = limit === undefined ? observed : `${observed}, limit ${limit}`;
  return reason(name, `The check ${name} fails (${values})${hint ? `: ${hint}` : ''}.`);
}

/** `failed`: the failed checks of this orderer. */
function peerProblems(
  { epochs, store, metrics }: ApiDependencies,
  peer: number,
  failed: readonly Check[],
): Reason[] {
  const { channel, self } = epochs;
  const { transport } = channel;
  if (self < 0)
    return [reason('connection', 'This orderer is not a consenter, and has no connection to it.')];
  if (!transport.isConnected(peer)) {
    const { problem } = transport.peerInfo(peer);
    return [
      reason(
        'connection',
        `This orderer has no connection to it${problem === undefined ? '' : `: ${problem}`}.`,
      ),
    ];
  }
  const status = channel.consensus.peers[peer]?.status;
  if (status === undefined) return [reason('status', 'It has not reported its status yet.')];
  const height = reportedHeight(channel, peer);
  const earlierHeight = metrics.statistics.samples.at(-lagSeconds)?.height ?? 0;
  return [
    status.recovering &&
      reason('recovering', 'It may have lost votes, and does not vote until a new epoch begins.'),
    status.lacksCounter === true &&
      reason('counter', 'It cannot use its trusted counter, and does not vote.'),
    epochs.backlog.isSilent(peer) &&
      reason('status', 'It is connected, but has stopped reporting its status.'),
    status.isAwaitingPeerHistory && reason('start', 'It has just started, and does not vote yet.'),
    status.requestedView > status.view &&
      reason('agreement', `It is changing to view ${status.requestedView}.`),
    height < earlierHeight &&
      reason('lag', `It lags behind: its height is ${height} of ${store.height}.`),
    failed.some(({ name }) => name === 'quorum') &&
      reason('quorum', 'This orderer sees no quorum that votes.'),
  ].filter((each) => each !== false);
}
