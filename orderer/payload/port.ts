/** Options, dependencies and callbacks of the payload stage. */

import type { ConfigRejection } from '../../ledger/config/config.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import type { Attestation, BatchNumber, Reference, ReplicaId } from '../consensus/types.ts';
import type { EquivocationDetector } from '../evidence/equivocation.ts';
import type { Services } from '../services/services.ts';
import type { SigningQueue } from '../signing/signing-queue.ts';

export type PayloadOptions = Pick<
  ChannelSettings,
  'window' | 'strictBlocks' | 'batchEnvelopesMax' | 'batchBytesMax' | 'blockBytesPreferred'
> & {
  readonly faultModel: FaultModel;
  readonly epoch: Uint8Array;
  readonly self: ReplicaId;
  readonly n: number;
  readonly configSequence: number;
  /**
   * Replicas that verify the signatures of envelopes: none besides the origin, b+1 on behalf of all,
   * or all.
   */
  readonly verify: 'none' | 'weak-quorum' | 'all';
  /** Bytes of one origin's batches that may wait here for their certificate. */
  readonly perOriginBytesMax: () => number;
  /** Bytes of certified batches that are kept for peers that lack them. */
  readonly settledBytesMax: () => number;
};

export type PayloadDependencies = Pick<
  Services,
  | 'bulk'
  | 'scanner'
  | 'rows'
  | 'bufferPool'
  | 'journal'
  | 'transport'
  | 'signatureVerifiers'
  | 'timers'
  | 'onFatal'
  | 'trace'
> & {
  readonly signing: Pick<SigningQueue, 'sign' | 'afterEarlier'>;
  readonly keys: readonly PublicKey[];
  readonly equivocationDetector: EquivocationDetector;
  readonly port: PayloadPort;
};

export interface PayloadPort {
  /** The batch is stored and valid: the core can order it and vote for it. */
  onReady(reference: Reference, isConfig: boolean): void;
  /**
   * The proposals that need this batch may get a vote, although it is not ready. `content`: what such a proposal must
   * say of it. `any` is for a batch that is not read, because its number has taken effect.
   */
  onVotable(reference: Reference, content: 'batches' | 'config' | 'any'): void;
  /** An own batch that had to wait for the links is sent. */
  onSent(reference: Reference): void;
  /** Ends a turn soon. For batches that become ready outside of one. */
  scheduleTurn(): void;
  /**
   * Undefined if the config in force permits this config envelope now. `hazard`: it does, but the
   * channel could not work afterwards. `vouchers`: its origin, and the replicas that attest it or vote for it.
   */
  validateConfig(
    envelope: Uint8Array,
    vouchers: readonly ReplicaId[],
  ): ConfigRejection['code'] | 'hazard' | undefined;
  /** The primary of the current view. */
  primary(): ReplicaId;
  /** The time that a quorum takes to answer this replica, as far as it was measured. */
  roundTicks(): number;
  /** Sends an attestation to all replicas, by the vote board. */
  attest(attestation: Attestation): void;
  /** True if a batch with this number may still take effect, now or after other batches. */
  canTakeEffect(batch: BatchNumber): boolean;
  /**
   * True if it would take effect now. A batch with too high a number would be ordered again and
   * again, to no effect.
   */
  canTakeEffectNext(batch: BatchNumber): boolean;
  /**
   * The highest sequence that may be open. A batch that is journalled under it is kept while the
   * core may need it.
   */
  highWatermark(): number;
  /** The highest sequence that all peers have passed, or can pass without payload. */
  lowestPeerSequence(): number;
  /** True if this replica has accepted a proposal with the batch, and has not assembled its sequence yet. */
  isProposed(reference: Reference): boolean;
  /** Reports a fault whose author is unknown. */
  report(code: string): void;
  /** Bans an origin that sealed a batch which no correct origin would seal. */
  ban(origin: ReplicaId, reason: string): void;
}
