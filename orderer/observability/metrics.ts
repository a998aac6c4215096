/** The named counters of a channel, and its statistics. */
import { HistogramSeries } from '../../base/metrics/series.ts';
import { Statistics } from './statistics.ts';

/**
 * `batchFill`: from the first envelope of an own batch until it is sealed. `journalWrite`: one durable
 * write of the journal.
 */
type OnDuration = (name: 'batchFill' | 'journalWrite', ms: number) => void;

const counterBoundsSeconds = [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 1];

export class Metrics {
  /** Set by a host that keeps histograms of these durations. */
  onDuration: OnDuration | undefined;
  readonly #counters = new Map<string, number>();
  readonly clockMs = (): number => performance.now();
  readonly statistics = new Statistics();
  /** From each call of the trusted counter to its answer. */
  readonly counterSeconds = new HistogramSeries(counterBoundsSeconds);

  count(name: string, amount = 1): void {
    this.#counters.set(name, this.get(name) + amount);
  }

  get(name: string): number {
    return this.#counters.get(name) ?? 0;
  }

  /** All counters with a prefix: the remaining parts of their names, and their totals. */
  withPrefix(prefix: string): [string[], number][] {
    return [...this.#counters]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, total]) => [name.slice(prefix.length).split('.'), total]);
  }
}
