/** The other orderers of an epoch: sends frames to all, and reports and disconnects faulty ones. */

import { counterKeyOf } from '../../ledger/verify/evidence.ts';
import { areOfEpoch } from '../../ledger/verify/evidence-scope.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import { type Equivocation, EquivocationDetector } from '../evidence/equivocation.ts';
import { ConsensusReporter } from '../observability/consensus-reporter.ts';
import type { PeerId } from '../transport/transport.ts';
import type { ChannelDependencies } from './dependencies.ts';
import { knowsSignatureDemand } from './earlier-versions.ts';

/**
 * The transport replaces each TCP connection at this age, to renew its keys (`transport/connections.ts`). It takes one
 * after the other, so the age can differ by the tolerance. The next connection is awaited for the gap.
 */
const renewalMs = { age: 4 * 3600_000, tolerance: 60_000, gap: 1000 } as const;

export class Peers {
  readonly self: ReplicaId;
  readonly others: readonly ReplicaId[];
  readonly reporter: ConsensusReporter;
  readonly equivocationDetector: EquivocationDetector;
  readonly #consensus: ConsensusStatus;
  readonly #dependencies: ChannelDependencies;
  /** By peer, on the monotonic clock. */
  readonly #connectedAtMs: number[] = [];
  readonly #renewingUntilMs: number[] = [];

  constructor(consensus: ConsensusStatus, dependencies: ChannelDependencies) {
    const { config, configBlock, protocol } = dependencies.epoch;
    const keys = config.consenters.map(({ key }) => key);
    this.#consensus = consensus;
    this.#dependencies = dependencies;
    this.self = consensus.self;
    this.others = [...keys.keys()].filter((peer) => peer !== this.self);
    this.reporter = new ConsensusReporter(config.consenters, consensus, dependencies);
    this.equivocationDetector = new EquivocationDetector(
      keys,
      protocol.statementsMax,
      {
        areOfEpoch: (statements) => areOfEpoch(dependencies.crypto, configBlock, statements),
        onEquivocation: (equivocation) => this.#onEquivocation(equivocation),
        broadcast: (frame) => this.send('all', frameKinds.statement, frame),
      },
      config.consenters.map((consenter) => counterKeyOf(dependencies.crypto, consenter)),
    );
  }

  onConnection(peer: PeerId, isUp: boolean): void {
    const nowMs = this.#dependencies.timers.nowMs();
    if (isUp) this.#connectedAtMs[peer] = nowMs;
    const ageMs = nowMs - (this.#connectedAtMs[peer] ?? nowMs);
    const isRenewal = Math.abs(ageMs - renewalMs.age) < renewalMs.tolerance;
    this.#renewingUntilMs[peer] = isRenewal ? nowMs + renewalMs.gap : 0;
  }

  /**
   * True also while the connection is being renewed. A correct primary would otherwise be suspected for that, and a
   * suspicion is never withdrawn. One that fails just then is replaced after the view timeout.
   */
  isReachable(peer: PeerId): boolean {
    const { transport, timers } = this.#dependencies;
    if (peer === this.self || transport.isConnected(peer)) return true;
    return timers.nowMs() < (this.#renewingUntilMs[peer] ?? 0);
  }

  send(to: readonly PeerId[] | 'all', kind: number, bytes: Uint8Array): void {
    const { transport } = this.#dependencies;
    if (to === 'all') transport.send(to, kind, bytes);
    else for (const peer of to) transport.send(peer, kind, bytes);
  }

  /** Sends a frame of `SignatureDemand` to those of these peers that know it. */
  sendDemand(to: readonly PeerId[], frame: Uint8Array): void {
    const { transport } = this.#dependencies;
    for (const peer of to) {
      if (transport.isConnected(peer) && knowsSignatureDemand(this.#dependencies, peer))
        transport.send(peer, frameKinds.signatureDemand, frame);
    }
  }

  /**
   * The highest sequence that all orderers have certified. At least the low watermark, since an
   * orderer below it catches up by state transfer. This orderer counts, too: until then, admission reads
   * the buffers of its own batches.
   */
  findSequenceCertifiedByAll(): number {
    const { lowWatermark, peers } = this.#consensus;
    const certified = this.others.map((peer) => peers[peer]?.status?.certified ?? 0);
    return Math.max(lowWatermark, Math.min(this.#consensus.certified, ...certified));
  }

  #onEquivocation(equivocation: Equivocation): void {
    this.reporter.reportSuspicion({
      code: `contradicting-${equivocation.kind}`,
      replica: equivocation.orderer,
    });
    this.#dependencies.onEquivocation(equivocation);
  }

  /** Reports and disconnects a peer that violated the protocol. */
  ban(peer: PeerId, reason: string): void {
    this.reporter.reportSuspicion({ code: reason, replica: peer });
    this.#dependencies.transport.ban(peer, reason);
  }
}
