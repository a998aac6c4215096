/** Named counters of an orderer, with their rates over the last ten seconds. */
import { Statistics } from './statistics.ts';

/** Time window of a rate. */
const rateSeconds = 10;

class Counter {
  total = 0;
  /** The latest seconds with events, and the total at the beginning of each. */
  readonly #seconds: { readonly second: number; readonly totalBefore: number }[] = [];

  count(amount: number, second: number): void {
    if (this.#seconds.at(-1)?.second !== second) {
      this.#seconds.push({ second, totalBefore: this.total });
      if (this.#seconds.length > rateSeconds) this.#seconds.shift();
    }
    this.total += amount;
  }

  increaseSince(first: number): number {
    const firstSecond = this.#seconds.find(({ second }) => second >= first);
    return firstSecond === undefined ? 0 : this.total - firstSecond.totalBefore;
  }
}

/**
 * `batchFill`: from the first envelope of an own batch until it is sealed. `journalWrite`: one durable
 * write of the journal. `blockStorage`: from the certificate of a block until it is on disk.
 */
export type DurationName = 'batchFill' | 'journalWrite' | 'blockStorage';
export type OnDuration = (name: DurationName, ms: number) => void;

export class Metrics {
  /** Set by a host that keeps histograms of these durations. */
  onDuration: OnDuration | undefined;
  readonly #counters = new Map<string, Counter>();
  readonly clockMs: () => number;
  readonly statistics = new Statistics();

  /** The clock must be monotonic. */
  constructor(clockMs = () => performance.now()) {
    this.clockMs = clockMs;
  }

  count(name: string, amount = 1): void {
    let counter = this.#counters.get(name);
    if (counter === undefined) {
      counter = new Counter();
      this.#counters.set(name, counter);
    }
    counter.count(amount, Math.floor(this.clockMs() / 1000));
  }

  get(name: string): number {
    return this.#counters.get(name)?.total ?? 0;
  }

  /** All counters with a prefix: the remaining parts of their names, and their totals. */
  withPrefix(prefix: string): [string[], number][] {
    return [...this.#counters]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, { total }]) => [name.slice(prefix.length).split('.'), total]);
  }

  /** Mean rate over the current second, as far as it has passed, and the nine before it. */
  perSecond(name: string): number {
    const now = this.clockMs() / 1000;
    const first = Math.floor(now) - rateSeconds + 1;
    return (this.#counters.get(name)?.increaseSince(first) ?? 0) / (now - first);
  }
}
