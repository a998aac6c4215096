/**
 * Checks that a batch comes from its origin. A push from the origin is authenticated by the
 * connection's MAC. To forward a batch, a replica needs the origin's signature over the batch ID,
 * which is stored in the batch (protocol.md §3.2). Verifying it for every push is expensive, so
 * pushes are verified only after an invalid signature was seen in the origin's name.
 *
 * Where `maySignLate` holds, a missing signature proves no fault (`batch-signer.ts`): its origin may have
 * crashed. It can cost a view change, though, if only the primary has the batch. So after a signature was
 * needed and missing, unsigned pushes of that origin are refused, each time for twice as long.
 *
 * In the fault model `hybrid` the signature is verified for every batch: a single correct replica may have voted
 * for a batch, and no view could begin if it were unable to forward it. In `crash` no replica forges a
 * batch, so none is signed.
 */
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { type Batch, encodeBatchId, isSigned, signatureOf } from './batch.ts';
import type { PayloadOptions } from './port.ts';

export type SignedBatch = Pick<Batch, 'reference' | 'bytes' | 'split'>;

export const isOriginSigned = ({ name }: FaultModel): boolean => name !== 'crash';

/** True if origins may send a batch before they sign it. Elsewhere its first check needs the signature. */
export const maySignLate = ({ faultModel, verify }: PayloadOptions): boolean =>
  faultModel.name === 'byzantine' && verify === 'none';

/** The replicas that sent a batch without a valid signature of its origin, and what was wrong with it. */
export type UnprovenSenders = Map<ReplicaId, 'missing' | 'invalid'>;

const firstRefusalTicks = 1000;

export class Provenance {
  readonly #maySignLate: boolean;
  readonly #faultModel: FaultModel;
  readonly #epoch: Uint8Array;
  readonly #keys: readonly PublicKey[];
  /** Origins in whose name a batch with an invalid signature arrived, from any sender. */
  readonly #suspectOrigins = new Set<ReplicaId>();
  /** By origin: the tick until which its unsigned pushes are refused, and how often that has happened. */
  readonly #refusals: { untilTick: number; count: number }[];
  #ticks = 0;

  constructor(options: PayloadOptions, keys: readonly PublicKey[]) {
    this.#maySignLate = maySignLate(options);
    this.#faultModel = options.faultModel;
    this.#epoch = options.epoch;
    this.#keys = keys;
    this.#refusals = keys.map(() => ({ untilTick: 0, count: 0 }));
  }

  tick(): void {
    this.#ticks++;
  }

  /** True if the batch is unsigned, and a correct origin may have sent it like that. */
  awaitsSignature(batch: SignedBatch): boolean {
    return this.#maySignLate && !isSigned(batch);
  }

  #refusesUnsigned(origin: ReplicaId): boolean {
    return this.#ticks < this.#refusals[origin]!.untilTick;
  }

  #onSignatureMissing(origin: ReplicaId): void {
    if (this.#refusesUnsigned(origin)) return;
    const refusal = this.#refusals[origin]!;
    refusal.untilTick = this.#ticks + firstRefusalTicks * 2 ** refusal.count++;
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
    if (this.awaitsSignature(batch)) {
      this.#onSignatureMissing(reference.origin);
      return false;
    }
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
   * `earlier`: undefined unless the batch was requested. An unproven `sender` is added to them.
   */
  isAuthentic(
    batch: SignedBatch,
    sender: ReplicaId,
    earlier: UnprovenSenders | undefined,
  ): boolean {
    if (!isOriginSigned(this.#faultModel)) return true;
    if (this.#faultModel.name === 'hybrid') return this.#hasValidSignature(batch);
    const { origin } = batch.reference;
    const isMissing = this.awaitsSignature(batch);
    const needsProof =
      this.#suspectOrigins.has(origin) || (isMissing && this.#refusesUnsigned(origin));
    if (sender === origin && !needsProof) return true;
    const senders: UnprovenSenders = earlier ?? new Map();
    if (senders.get(sender) !== 'invalid') {
      if (this.#hasValidSignature(batch)) return true;
      senders.set(sender, isMissing ? 'missing' : 'invalid');
    }
    // The unsigned copies of correct senders must not let in one that a Byzantine sender has spoiled.
    const alike = [...senders.values()].filter((flaw) => isMissing || flaw === 'invalid');
    return alike.length > this.#faultModel.b;
  }
}
