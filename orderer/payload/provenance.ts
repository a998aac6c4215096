/**
 * Checks that a batch comes from its origin. A push from the origin is authenticated by the
 * connection's MAC. To forward a batch, a replica needs the origin's signature over the batch ID,
 * which is stored in the batch (protocol.md §3.2). Verifying it for every push is expensive, so
 * pushes are verified only after an invalid signature was seen in the origin's name.
 *
 * In the fault model `hybrid` it is verified for every batch: a single correct replica may have voted
 * for a batch, and no view could begin if it were unable to forward it. In `crash` no replica forges a
 * batch, so none is signed.
 */
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { type Batch, encodeBatchId, signatureOf } from './batch.ts';

export type SignedBatch = Pick<Batch, 'reference' | 'bytes' | 'split'>;

export const isOriginSigned = ({ name }: FaultModel): boolean => name !== 'crash';

export class Provenance {
  readonly #faultModel: FaultModel;
  readonly #epoch: Uint8Array;
  readonly #keys: readonly PublicKey[];
  /** Origins in whose name a batch with an invalid signature arrived, from any sender. */
  readonly #suspectOrigins = new Set<ReplicaId>();

  constructor(
    { faultModel, epoch }: { readonly faultModel: FaultModel; readonly epoch: Uint8Array },
    keys: readonly PublicKey[],
  ) {
    this.#faultModel = faultModel;
    this.#epoch = epoch;
    this.#keys = keys;
  }

  /** True if other replicas would accept this stored batch from this replica. */
  canForward(batch: SignedBatch): boolean {
    return this.#faultModel.name !== 'byzantine' || this.#hasValidSignature(batch);
  }

  /** True if a batch that is known to be valid may be stored without `isAuthentic`. */
  get acceptsByVotes(): boolean {
    return this.#faultModel.name !== 'hybrid';
  }

  #hasValidSignature(batch: SignedBatch): boolean {
    const { reference } = batch;
    const batchId = encodeBatchId(this.#epoch, reference);
    const isValid = this.#keys[reference.origin]?.verify(batchId, signatureOf(batch)) === true;
    if (!isValid) this.#suspectOrigins.add(reference.origin);
    return isValid;
  }

  /**
   * True if the batch is accepted from `sender`. An invalid signature may be the origin's fault,
   * and must not keep out a batch that others have ordered: the same batch from b+1 senders is
   * accepted, too. Attestations do not count towards these b+1. An attesting replica has a copy
   * with a valid signature, and a Byzantine sender could spoil it to make this replica ban the
   * origin.
   *
   * `unsignedSenders`: replicas that sent the batch without a valid signature; `sender` is added to
   * them.
   */
  isAuthentic(batch: SignedBatch, sender: ReplicaId, unsignedSenders: Set<ReplicaId>): boolean {
    if (!isOriginSigned(this.#faultModel)) return true;
    if (this.#faultModel.name === 'hybrid') return this.#hasValidSignature(batch);
    const { origin } = batch.reference;
    if (sender === origin && !this.#suspectOrigins.has(origin)) return true;
    if (!unsignedSenders.has(sender) && this.#hasValidSignature(batch)) return true;
    unsignedSenders.add(sender);
    return unsignedSenders.size > this.#faultModel.b;
  }
}
