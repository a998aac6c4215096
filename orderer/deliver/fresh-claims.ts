/**
 * Collects from several sources a claim that each has made after a reader's request began. A claim that
 * merely arrives afterwards does not count: it may have waited in a buffer while this process was suspended.
 * So each question has a number, the *round*, which its answer repeats.
 *
 * Each source has at most one open question, which serves all readers that came before it. So the cost
 * does not grow with the number of readers.
 */

type FreshClaimsOptions = {
  readonly sourceCount: number;
  /** A question without an answer is asked again after this time, if a reader still waits. */
  readonly repeatMs: number;
  readonly clock: () => number;
  /** Returns false if the source cannot be asked now. */
  readonly ask: (source: number, round: number) => boolean;
};

type Source = { askedRound: number; askedAtMs: number; answeredRound: number; claim: number };

export class FreshClaims {
  readonly #options: FreshClaimsOptions;
  readonly #sources: readonly Source[];
  #round: number;

  constructor(options: FreshClaimsOptions) {
    this.#options = options;
    // Rounds begin at the clock, so that a late answer to an earlier process is not taken for a new one.
    const round = Math.floor(options.clock());
    this.#round = round;
    this.#sources = Array.from({ length: options.sourceCount }, () => ({
      askedRound: round,
      askedAtMs: 0,
      answeredRound: round,
      claim: 0,
    }));
  }

  /**
   * Returns a function to poll. It asks the sources that are due, and returns the claims that were made
   * after this call. It keeps the first one of each source, because under load the claims keep rising.
   */
  watch(): () => readonly number[] {
    const round = ++this.#round;
    const claims = new Map<number, number>();
    return () => {
      for (const [index, source] of this.#sources.entries()) {
        if (claims.has(index)) continue;
        if (source.answeredRound >= round) claims.set(index, source.claim);
        else this.#askIfDue(index, source);
      }
      return [...claims.values()];
    };
  }

  #askIfDue(index: number, source: Source): void {
    const { clock, repeatMs, ask } = this.#options;
    const nowMs = clock();
    const isOpen = source.askedRound > source.answeredRound;
    if (isOpen && Math.abs(nowMs - source.askedAtMs) < repeatMs) return;
    if (!ask(index, this.#round)) return;
    source.askedRound = this.#round;
    source.askedAtMs = nowMs;
  }

  /** Ignores an answer to a question that was not asked, or is older than the last answer. */
  onAnswer(index: number, round: number, claim: number): void {
    const source = this.#sources[index]!;
    if (round <= source.answeredRound || round > source.askedRound) return;
    source.answeredRound = round;
    source.claim = claim;
  }
}
