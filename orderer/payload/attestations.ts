/**
 * Records which replicas attest which batch (protocol.md §3.4). A register of the vote board holds
 * one attestation, so a replica can attest at most W batches of an origin at a time. That bounds
 * the memory used here.
 */

import type { Attestation, BatchId, BatchNumber, Digest, ReplicaId } from '../consensus/types.ts';

export class Attestations {
  readonly #window: number;
  /** By sender, then by register. */
  readonly #registers: readonly Map<number, Attestation>[];
  /** By digest: the replicas that attest it, in ascending order. */
  readonly #attesters = new Map<Digest, readonly ReplicaId[]>();

  constructor(n: number, window: number) {
    this.#window = window;
    this.#registers = Array.from({ length: n }, () => new Map());
  }

  add(from: ReplicaId, attestation: Attestation): void {
    const previous = this.inRegister(from, attestation)?.digest;
    if (previous !== undefined) {
      const remaining = this.attestersOf(previous).filter((replica) => replica !== from);
      if (remaining.length === 0) this.#attesters.delete(previous);
      else this.#attesters.set(previous, remaining);
    }
    this.#registers[from]!.set(this.#registerOf(attestation), attestation);
    const attesters = this.attestersOf(attestation.digest).filter((replica) => replica !== from);
    attesters.push(from);
    attesters.sort((a, b) => a - b);
    this.#attesters.set(attestation.digest, attesters);
  }

  /** What a replica has last written into the register that a batch with this number uses. */
  inRegister(replica: ReplicaId, batch: BatchNumber): Attestation | undefined {
    return this.#registers[replica]!.get(this.#registerOf(batch));
  }

  /** The replicas that attest this digest under this number. A faulty one may name it under any other. */
  countOffers(id: BatchId): number {
    return this.attestersOf(id.digest).filter((replica) => {
      const { incarnation, number, digest } = this.inRegister(replica, id) ?? {};
      return incarnation === id.incarnation && number === id.number && digest === id.digest;
    }).length;
  }

  #registerOf({ origin, number }: BatchNumber): number {
    return origin * this.#window + (number % this.#window);
  }

  /** Replicas that attest this batch, in ascending order. */
  attestersOf(digest: Digest): readonly ReplicaId[] {
    return this.#attesters.get(digest) ?? [];
  }
}
