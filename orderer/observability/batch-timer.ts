/**
 * Counts the certified transactions of one epoch, and measures the time until their batches are
 * certified: own ones from the admission of their first envelope, those of other orderers from the
 * moment when they are ready here.
 */
import type { Digest, Reference, ReplicaId } from '../consensus/types.ts';
import type { Metrics } from './metrics.ts';

/** Batches that are timed at once. Above it, the oldest one is forgotten. */
const batchesMax = 10_000;

export class BatchTimer {
  readonly #self: ReplicaId;
  readonly #metrics: Metrics;
  readonly #startsMs = new Map<Digest, number>();
  /** Undefined while the open batch is empty. */
  #openedAtMs: number | undefined;

  constructor(self: ReplicaId, metrics: Metrics) {
    this.#self = self;
    this.#metrics = metrics;
  }

  /** The open batch has envelopes. */
  onAdmitted(): void {
    this.#openedAtMs ??= this.#metrics.clockMs();
  }

  onSealed({ digest }: Reference): void {
    const openedAtMs = this.#openedAtMs ?? this.#metrics.clockMs();
    this.#metrics.onDuration?.('batchFill', this.#metrics.clockMs() - openedAtMs);
    this.#start(digest, openedAtMs);
    this.#openedAtMs = undefined;
  }

  onReady({ origin, digest }: Reference): void {
    if (origin === this.#self || this.#startsMs.has(digest)) return;
    this.#start(digest, this.#metrics.clockMs());
  }

  /** These batches will not be certified here, or were before the start. */
  onDropped(references: readonly Reference[]): void {
    for (const { digest } of references) this.#startsMs.delete(digest);
  }

  /** The certificate of these batches is verified. They may reach the ledger a little later. */
  onCertified(references: readonly Reference[]): void {
    for (const { origin, digest, count } of references) {
      const startMs = this.#startsMs.get(digest);
      if (startMs === undefined) continue;
      this.#startsMs.delete(digest);
      const ms = this.#metrics.clockMs() - startMs;
      this.#metrics.statistics.addLatency({ ms, count, isOwn: origin === this.#self });
    }
  }

  /** These batches are in the ledger. */
  onAppended(references: readonly Reference[]): void {
    for (const { count } of references) {
      this.#metrics.statistics.countTransactions(count);
      this.#metrics.count('envelopes', count);
    }
  }

  #start(digest: Digest, startMs: number): void {
    this.#startsMs.set(digest, startMs);
    if (this.#startsMs.size > batchesMax) {
      this.#startsMs.delete(this.#startsMs.keys().next().value as Digest);
    }
  }
}
