/**
 * Decides when this replica verifies a batch of another origin. The first connected replicas after
 * the origin verify it at once. The replicas behind them step in if one of these does not attest
 * the batch: soon if it has been silent lately, and later if it may only be slow, because under
 * load a duplicate verification delays another batch.
 */
import type { ReplicaId } from '../consensus/types.ts';

/** Ticks to wait for a silent replica, and between the waves of replicas that step in. */
const fallbackTicks = 10;
/** Ticks to wait for an active replica. An attestation within them is in time. */
const fallbackTicksMax = 100;
/** Ticks without an attestation in time after which a replica counts as silent. */
const silentTicksMin = 50;

export class VerificationSchedule {
  readonly #self: ReplicaId;
  readonly #verifierCount: number;
  readonly #isConnected: (replica: ReplicaId) => boolean;
  /** By replica: ticks since it attested a batch of another origin in time. */
  readonly #silentTicks: number[];

  /** `verifierCount`: how many replicas after the origin verify at once. */
  constructor(
    {
      self,
      n,
      verifierCount,
    }: { readonly self: ReplicaId; readonly n: number; readonly verifierCount: number },
    isConnected: (replica: ReplicaId) => boolean,
  ) {
    this.#self = self;
    this.#verifierCount = verifierCount;
    this.#isConnected = isConnected;
    this.#silentTicks = Array.from({ length: n }, () => silentTicksMin);
  }

  tick(): void {
    this.#silentTicks.forEach((ticks, replica) => {
      this.#silentTicks[replica] = ticks + 1;
    });
  }

  /** Connected replicas between the origin and this one. */
  #replicasBefore(origin: ReplicaId): ReplicaId[] {
    const n = this.#silentTicks.length;
    const preceding: ReplicaId[] = [];
    for (let next = (origin + 1) % n; next !== this.#self; next = (next + 1) % n)
      if (this.#isConnected(next)) preceding.push(next);
    return preceding;
  }

  /** True if this replica verifies the origin's batches at once. */
  isDueAtOnce(origin: ReplicaId): boolean {
    return this.#replicasBefore(origin).length < this.#verifierCount;
  }

  /** `ageTicks`: time since the batch arrived here. */
  onAttestation(replica: ReplicaId, origin: ReplicaId, ageTicks: number): void {
    if (replica !== origin && ageTicks < fallbackTicksMax) this.#silentTicks[replica] = 0;
  }

  /**
   * True if this replica must verify a batch that arrived `ageTicks` ago and that only `attesters`
   * attest.
   */
  isDue(origin: ReplicaId, attesters: readonly ReplicaId[], ageTicks: number): boolean {
    const preceding = this.#replicasBefore(origin);
    const rank = preceding.length - this.#verifierCount;
    if (rank < 0) return true;
    // Each wave has twice as many replicas as the one before, so that many silent ones are replaced soon.
    const wave = Math.floor(Math.log2(rank + 1));
    const earlier = preceding.slice(0, this.#verifierCount + 2 ** wave - 1);
    const missing = earlier.filter((replica) => !attesters.includes(replica));
    const areSilent = missing.every(
      (replica) => (this.#silentTicks[replica] as number) >= silentTicksMin,
    );
    const delayTicks = areSilent ? fallbackTicks : fallbackTicksMax;
    if (ageTicks < delayTicks + fallbackTicks * wave) return false;
    // The missing replicas count as silent until they attest a batch in time again.
    for (const replica of missing) this.#silentTicks[replica] = silentTicksMin;
    return true;
  }
}
