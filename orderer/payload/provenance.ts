/**
 * Checks that a batch comes from its origin. A push from the origin is authenticated by the
 * connection's MAC. To forward a batch, a replica needs the origin's signature over the batch ID,
 * which is stored in the batch (protocol.md §3.2). Verifying it for every push is expensive, so
 * pushes are verified only after an invalid signature was seen in the origin's name.
 */
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { type Batch, encodeBatchId, signatureOf } from './batch.ts';

export type SignedBatch = Pick<Batch, 'reference' | 'bytes' | 'split'>;

export class Provenance {
  readonly #f: number;
  readonly #epoch: Uint8Array;
  readonly #keys: readonly PublicKey[];
  /** Origins in whose name a batch with an invalid signature arrived, from any sender. */
  readonly #suspectOrigins = new Set<ReplicaId>();

  constructor(
    { f, epoch }: { readonly f: number; readonly epoch: Uint8Array },
    keys: readonly PublicKey[],
  ) {
    this.#f = f;
    this.#epoch = epoch;
    this.#keys = keys;
  }

  /** True if the origin's signature is valid, so that the batch can be forwarded. */
  hasValidSignature(batch: SignedBatch): boolean {
    const { reference } = batch;
    const batchId = encodeBatchId(this.#epoch, reference);
    const isValid = this.#keys[reference.origin]?.verify(batchId, signatureOf(batch)) === true;
    if (!isValid) this.#suspectOrigins.add(reference.origin);
    return isValid;
  }

  /**
   * True if the batch is accepted from `sender`. An invalid signature may be the origin's fault,
   * and must not keep out a batch that others have ordered: the same batch from f+1 senders is
   * accepted, too. Attestations do not count towards these f+1. An attesting replica has a copy
   * with a valid signature, and a Byzantine sender could spoil it to make this replica ban the
   * origin.
   *
   * `unsignedSenders`: replicas that sent the batch without a valid signature; `sender` is added to
   * them.
   */
  isAuthentic(batch: SignedBatch, sender: ReplicaId, unsignedSenders: Set<ReplicaId>): boolean {
    const { origin } = batch.reference;
    if (sender === origin && !this.#suspectOrigins.has(origin)) return true;
    if (!unsignedSenders.has(sender) && this.hasValidSignature(batch)) return true;
    unsignedSenders.add(sender);
    return unsignedSenders.size > this.#f;
  }
}
