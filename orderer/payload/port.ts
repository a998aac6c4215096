/** Options, dependencies and callbacks of the payload stage. */
import type { ConfigRejection } from '../../ledger/config/config.ts';
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import type { Attestation, BatchNumber, Digest, Reference, ReplicaId } from '../consensus/types.ts';
import type { EquivocationDetector } from '../evidence/equivocation.ts';
import type { Services } from '../services/services.ts';

export type PayloadOptions = {
  readonly faultModel: FaultModel;
  readonly epoch: Uint8Array;
  readonly self: ReplicaId;
  readonly n: number;
  readonly window: number;
  readonly configSequence: number;
  readonly batchEnvelopesMax: number;
  readonly batchBytesMax: number;
  /**
   * Replicas that verify the signatures of envelopes: none besides the origin, b+1 on behalf of all,
   * or all.
   */
  readonly verify: 'none' | 'weak-quorum' | 'all';
  /** Bytes of one origin's batches that may wait here for their certificate. */
  readonly perOriginBytesMax: number;
  /** Bytes of certified batches that are kept for peers that lack them. */
  readonly settledBytesMax: number;
};

export type PayloadDependencies = Pick<
  Services,
  | 'bulk'
  | 'jobs'
  | 'scanner'
  | 'rows'
  | 'bufferPool'
  | 'journal'
  | 'signer'
  | 'transport'
  | 'signatureVerifiers'
  | 'onFatal'
  | 'trace'
> & {
  readonly keys: readonly PublicKey[];
  readonly equivocationDetector: EquivocationDetector;
  readonly port: PayloadPort;
};

export interface PayloadPort {
  /** The batch is stored and valid: the core can order it and vote for it. */
  onReady(reference: Reference, isConfig: boolean): void;
  /** Ends a turn soon. For batches that become ready outside of one. */
  scheduleTurn(): void;
  /**
   * Undefined if the config in force permits this config envelope now. `hazard`: it does, but the
   * channel could not work afterwards.
   */
  validateConfig(
    envelope: Uint8Array,
    origin: ReplicaId,
  ): ConfigRejection['code'] | 'hazard' | undefined;
  /** The primary of the current view. */
  primary(): ReplicaId;
  /** A batch arrived that had been requested. */
  onFetched(reference: Reference): void;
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
  /**
   * True if this replica accepted a proposal with the batch for a sequence that may still be
   * decided.
   */
  isVotedFor(digest: Digest): boolean;
  /** A batch that was reported as ready need not be ordered any more. */
  onWithdrawn(reference: Reference): void;
  report(code: string): void;
  /** Bans an origin that sealed a batch which no correct origin would seal. */
  ban(origin: ReplicaId, reason: string): void;
}
