/**
 * What the rest of the orderer may know about the agreement: logs, metrics, readiness and
 * reconfiguration read this, and never the state of a protocol.
 */
import { type FaultModel, liarsMax } from '../../ledger/fault-model.ts';
import type { CheckpointCertificate, Digest, ReplicaId, Sequence, View } from './types.ts';

/** What a replica reports about itself. The report of a peer is not verified. */
export type PeerStatus = {
  /** The view that it entered last. */
  readonly view: View;
  /** The view that it asked for last: equal to `view` unless it is changing views. */
  readonly requestedView: View;
  /** The highest view whose primary it suspects, or −1. */
  readonly suspectedView: View;
  /** The highest sequence for which it has accepted a proposal. */
  readonly accepted: Sequence;
  /** All sequences up to these are decided; are certified and on its disk. */
  readonly decided: Sequence;
  readonly certified: Sequence;
  /** True if it may have forgotten votes. It follows the others then, and does not vote. */
  readonly recovering: boolean;
  /** True from a start until a quorum has confirmed that its journal is not an old copy. */
  readonly isAwaitingPeerHistory: boolean;
  /** True while it cannot vote because its trusted counter is unreachable or is the wrong one. */
  readonly lacksCounter?: boolean;
};

/** A live view of one replica: reading it allocates nothing, and gives the present values. */
export type ConsensusStatus = PeerStatus & {
  /** −1 if this orderer is not a consenter. */
  readonly self: ReplicaId;
  readonly faultModel: FaultModel;
  /** The primary of `view`. */
  readonly primary: ReplicaId;
  primaryOf(view: View): ReplicaId;
  /** Why the primary of `suspectedView` is suspected. Undefined if there has been no cause for a while. */
  readonly suspicionCause: string | undefined;
  /** True if the primary delays batches, but not for long enough to be suspected. */
  readonly isPrimarySlow: boolean;
  /** True for some time after a stale batch (`shared/speed-limit.ts`). */
  readonly isSpeedLimited: boolean;
  /** The view timeout, which follows the speed of network and disks. */
  readonly timeoutTicks: number;
  /** How long the order has kept this replica waiting: the longest of the timers that can end a view. */
  readonly waitingTicks: number;
  readonly isQuorumConnected: boolean;
  /** True while the replica waits for the input `chains-checked`. */
  readonly isCheckingChains: boolean;
  /**
   * Why the trusted counter cannot continue its votes, for the log. The replica is `recovering` then,
   * and like any recovering one in the fault model `hybrid`, it needs a renewed counter.
   */
  readonly counterFault: string | undefined;
  /** The highest sequence whose block this replica can have signed, according to its journal. */
  readonly lastJournalled: Sequence;
  /** The highest stable checkpoint that this replica has reached: its sequence, and its certificate. */
  readonly lowWatermark: Sequence;
  readonly stableCheckpoint: CheckpointCertificate;
  /** The sequence of the newest stable checkpoint that this replica knows of. It may not have reached it. */
  readonly provenSequence: Sequence;
  /** How many sequences the fast path has decided here since the start of the replica or epoch. */
  readonly fastDecisions: number;
  /** True if no timer runs, so that ticks may come less often. */
  readonly isIdle: boolean;
  /** True if this ready batch is in an accepted proposal that is not assembled yet. */
  isProposed(batch: Digest): boolean;
  /** By replica. A status is replaced, not changed, when the next one arrives. */
  readonly peers: readonly {
    readonly connected: boolean;
    readonly status: PeerStatus | undefined;
  }[];
};

/** The highest sequence that a correct other replica has brought to this stage, as far as this one knows. */
export function reachedByOthers(
  { self, peers, faultModel, provenSequence }: ConsensusStatus,
  stage: 'accepted' | 'certified',
): Sequence {
  const reported: Sequence[] = [];
  for (const [peer, { connected, status }] of peers.entries())
    if (peer !== self && connected && status !== undefined) reported.push(status[stage]);
  const silentCount = peers.length - (self < 0 ? 0 : 1) - reported.length;
  reported.sort((a, b) => b - a);
  return Math.max(provenSequence, reported[liarsMax(faultModel, silentCount)] ?? 0);
}

type Role = 'primary' | 'backup' | 'changing' | 'recovering';

/** A peer that has not reported yet is taken to be in the view of this replica. */
export function roleOf(consensus: ConsensusStatus, replica: ReplicaId): Role {
  const status = replica === consensus.self ? consensus : consensus.peers[replica]?.status;
  if (status?.recovering) return 'recovering';
  if (status !== undefined && status.requestedView > status.view) return 'changing';
  return consensus.primaryOf((status ?? consensus).view) === replica ? 'primary' : 'backup';
}
