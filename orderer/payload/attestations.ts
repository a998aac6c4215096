/**
 * Records which replicas attest which batch (protocol.md §3.4). A register of the vote board holds
 * one attestation, so a replica can attest at most W batches of an origin at a time. That bounds
 * the memory used here.
 */
import type { Attestation, Digest, ReplicaId } from '../consensus/types.ts';

export class Attestations {
  readonly #window: number;
  /** By sender, then by register (origin and number mod W): the digest in it. */
  readonly #registers: readonly Map<number, Digest>[];
  /** By digest: the replicas that attest it, in ascending order. */
  readonly #attesters = new Map<Digest, readonly ReplicaId[]>();

  constructor(n: number, window: number) {
    this.#window = window;
    this.#registers = Array.from({ length: n }, () => new Map());
  }

  add(from: ReplicaId, { origin, number, digest }: Attestation): void {
    const registers = this.#registers[from] as Map<number, Digest>;
    const register = origin * this.#window + (number % this.#window);
    const previous = registers.get(register);
    if (previous === digest) return;
    if (previous !== undefined) {
      const remaining = this.attestersOf(previous).filter((replica) => replica !== from);
      if (remaining.length === 0) this.#attesters.delete(previous);
      else this.#attesters.set(previous, remaining);
    }
    registers.set(register, digest);
    const attesters = this.attestersOf(digest).filter((replica) => replica !== from);
    attesters.push(from);
    attesters.sort((a, b) => a - b);
    this.#attesters.set(digest, attesters);
  }

  /** Replicas that attest this batch, in ascending order. */
  attestersOf(digest: Digest): readonly ReplicaId[] {
    return this.#attesters.get(digest) ?? [];
  }
}
