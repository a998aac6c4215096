/**
 * A histogram of durations with buckets less than 1 % wide. Its size does not depend on the length
 * of a run, and histograms of several processes can be added. Node's `createHistogram` does not
 * show its buckets, which that and the correction for omitted requests need.
 */

/** Buckets per doubling. Below twice this value, a bucket is 1 µs wide. */
const bucketsPerDoubling = 128;
/** The last bucket ends at 2^31 µs (36 minutes) and also counts longer durations. */
const microsMax = 2 ** 31 - 1;
const bucketCount = bucketOf(microsMax) + 1;

function bucketOf(micros: number): number {
  const shift = Math.max(0, 24 - Math.clz32(micros));
  return shift * bucketsPerDoubling + (micros >>> shift);
}

/** The longest duration that belongs to the bucket. */
function microsOf(bucket: number): number {
  const shift = Math.max(0, Math.floor(bucket / bucketsPerDoubling) - 1);
  return (bucket - shift * bucketsPerDoubling + 1) * 2 ** shift - 1;
}

export const describeSummary = ({ p50, p99, max }: ReturnType<Histogram['summary']>): string =>
  `p50 ${p50} ms, p99 ${p99} ms, at most ${max} ms`;

export class Histogram {
  /** Number of durations by bucket. */
  readonly counts: Float64Array<ArrayBufferLike>;

  constructor(counts: Float64Array = new Float64Array(bucketCount)) {
    this.counts = counts;
  }

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count, 0);
  }

  record(ms: number): void {
    this.#add(Math.round(ms * 1000), 1);
  }

  /** Records the duration of this action, and returns its result. */
  async time<T>(action: () => Promise<T>): Promise<T> {
    const startMs = performance.now();
    const result = await action();
    this.record(performance.now() - startMs);
    return result;
  }

  /** `other` may be a copy from another process. */
  add(other: Pick<Histogram, 'counts'>): void {
    for (const [bucket, count] of other.counts.entries()) this.counts[bucket]! += count;
  }

  /**
   * The duration in ms that this fraction of all durations (0 to 1) does not exceed; 0 if there are
   * none.
   */
  percentile(fraction: number): number {
    let remaining = Math.max(1, Math.ceil(fraction * this.count));
    const bucket = this.counts.findIndex((count) => {
      remaining -= count;
      return remaining <= 0;
    });
    return bucket < 0 ? 0 : microsOf(bucket) / 1000;
  }

  /** The mean duration in ms; 0 if there are none. */
  mean(): number {
    const micros = this.counts.reduce((sum, count, bucket) => sum + count * microsOf(bucket), 0);
    return micros / 1000 / Math.max(1, this.count);
  }

  figures() {
    return { p50Ms: this.percentile(0.5), meanMs: this.mean(), p99Ms: this.percentile(0.99) };
  }

  summary() {
    return { p50: this.percentile(0.5), p99: this.percentile(0.99), max: this.percentile(1) };
  }

  /**
   * Corrects for coordinated omission. A client that waits for an answer sends nothing meanwhile,
   * so it sees a stall once, where clients that arrive every `intervalMs` would have seen it many
   * times. Adds those durations, each with the rest of the stall (Tene, "How NOT to Measure
   * Latency").
   */
  correctedForOmission(intervalMs: number): Histogram {
    const interval = Math.max(1, Math.round(intervalMs * 1000));
    const corrected = new Histogram(this.counts.slice());
    for (const [bucket, count] of this.counts.entries()) {
      if (count === 0) continue;
      for (
        let missedMicros = microsOf(bucket) - interval;
        missedMicros >= interval;
        missedMicros -= interval
      ) {
        corrected.#add(missedMicros, count);
      }
    }
    return corrected;
  }

  #add(micros: number, count: number): void {
    this.counts[bucketOf(Math.min(Math.max(micros, 0), microsMax))]! += count;
  }
}
