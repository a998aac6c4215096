/**
 * Decides where a block stream continues: at one orderer after the other, with pauses while none of
 * them responds, until a time limit.
 */
import type { OrdererRanking } from './orderer-ranking.ts';
import { isTemporary, totalFailure } from './request.ts';
import { pause, retryPauseMs } from './retry-pause.ts';
import { doubledTimeoutMs } from './stall-timer.ts';

export class StreamAttempts {
  readonly #ranking: OrdererRanking;
  /** Time without a response after which the stream fails. */
  readonly #getRetryMs: () => number;
  readonly #signal: AbortSignal | undefined;
  /** The last failure of each orderer, since one has responded. */
  readonly #failures = new Map<string, unknown>();
  #failingSince = 0;
  /** Orderers that come before those that were already tried. */
  #untried: string[] = [];
  #last = '';
  /** How often all orderers were tried since the last sign of life. */
  #rounds = 0;
  #roundStart = 0;

  constructor(ranking: OrdererRanking, getRetryMs: () => number, signal: AbortSignal | undefined) {
    this.#ranking = ranking;
    this.#getRetryMs = getRetryMs;
    this.#signal = signal;
  }

  /** Grows while no orderer responds: the network may be slow. */
  get firstByteTimeoutMs(): number {
    return doubledTimeoutMs(this.#ranking.defaultSilenceMs, this.#rounds - 1);
  }

  /** Resolves to the next orderer, after a pause if all were tried in a short time. */
  async next(): Promise<string> {
    if (this.#untried.length === 0) {
      if (this.#rounds > 0) await pause(this.#pauseMs(), this.#signal);
      this.#rounds++;
      this.#roundStart = performance.now();
      // Another one than the last, if there is one.
      const [first = '', ...others] = this.#ranking.list();
      this.#untried = first === this.#last ? [...others, first] : [first, ...others];
    }
    this.#last = this.#untried.shift() ?? '';
    return this.#last;
  }

  #pauseMs(): number {
    const now = performance.now();
    const pauseMs = retryPauseMs(this.#rounds, this.#failures.get(this.#last));
    const isFailing = this.#failures.size > 0;
    const remainingMs = isFailing ? this.#failingSince + this.#getRetryMs() - now : Infinity;
    return Math.max(0, Math.min(remainingMs, pauseMs - (now - this.#roundStart)));
  }

  /** The orderer sent a block, or has no new one. */
  onResponse(orderer: string): void {
    this.#ranking.onResponse(orderer);
    this.#failures.clear();
    // Not 0: all orderers may end their streams at once.
    this.#rounds = 1;
  }

  /** Throws an AggregateError if it is of no use to go on. */
  onFailure(orderer: string, error: unknown): void {
    const now = performance.now();
    this.#ranking.onFailure(orderer);
    if (this.#failures.size === 0) this.#failingSince = now;
    this.#failures.set(orderer, error);
    if (this.#failures.size < this.#ranking.orderers.length) return;
    const errors = [...this.#failures.values()];
    if (errors.some(isTemporary) && now - this.#failingSince < this.#getRetryMs()) return;
    throw totalFailure('no orderer delivered the next block', errors);
  }
}
