/**
 * Measures how long it takes to fetch a large batch, so that a replica does not ask the next holder while a copy is
 * arriving over a narrow link.
 *
 * A faulty holder may answer slowly, in order to be waited for longer next time. So a duration counts only if b+1 holders
 * have taken that long, of which one is correct. Until that many are measured, the links count as infinitely fast.
 */

import type { Digest, Reference, ReplicaId } from '../consensus/types.ts';

/** The response with a smaller batch tells little about the bandwidth. */
const measuredBytesMin = 16 << 10;
/** A link that was narrow may have been congested only. */
const sampleLifetimeMs = 20_000;
const openRequestsMax = 256;

type Holder = {
  /** By batch: the time of the last request. An earlier one may have come before the holder had the batch. */
  readonly askedAtMs: Map<Digest, number>;
  sample?: { readonly bytes: number; readonly ms: number; readonly atMs: number };
};

export class ResponseTimes {
  readonly #holders: readonly Holder[];
  readonly #liarsMax: number;
  readonly #nowMs: () => number;

  constructor(n: number, liarsMax: number, nowMs: () => number) {
    this.#holders = Array.from({ length: n }, () => ({ askedAtMs: new Map() }));
    this.#liarsMax = liarsMax;
    this.#nowMs = nowMs;
  }

  onRequest(holder: ReplicaId, digest: Digest): void {
    const { askedAtMs } = this.#holders[holder]!;
    if (askedAtMs.size >= openRequestsMax) askedAtMs.clear();
    askedAtMs.set(digest, this.#nowMs());
  }

  /** Call also for a batch that has arrived before. An origin is not measured, because it sends reminders unasked. */
  onResponse(from: ReplicaId, { origin, digest, bytes }: Reference): void {
    const holder = this.#holders[from]!;
    const askedAtMs = holder.askedAtMs.get(digest);
    holder.askedAtMs.delete(digest);
    if (askedAtMs === undefined || from === origin || bytes < measuredBytesMin) return;
    const atMs = this.#nowMs();
    holder.sample = { bytes, ms: atMs - askedAtMs, atMs };
  }

  /** Never more than was measured, because a faulty primary can claim any size. */
  estimateMs(bytes: number): number {
    const sinceMs = this.#nowMs() - sampleLifetimeMs;
    const durations = this.#holders.map(({ sample }) =>
      sample === undefined || sample.atMs < sinceMs
        ? 0
        : sample.ms * Math.min(1, bytes / sample.bytes),
    );
    return durations.sort((a, b) => b - a)[this.#liarsMax] ?? 0;
  }
}
