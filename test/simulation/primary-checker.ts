/**
 * Follows whom each correct orderer takes for the primary. While Byzantine backups are the only fault, a
 * correct primary must keep its place. A new view or epoch with the same primary replaces nobody.
 */

export type PrimaryCheckerOptions = {
  readonly areLiarsTheOnlyFault: boolean;
  isFaulty(ordererId: number): boolean;
  reportViolation(problem: string): void;
};

/** What an orderer is doing at one of its ticks. */
type Observation = {
  readonly primary: number;
  /** It checks its history after a start, and does not vote yet. */
  readonly isStarting: boolean;
  readonly hasLeftView: boolean;
};

/** A view that is left this soon after the start of an orderer may have lacked its votes. */
const startGraceMs = 300;

export class PrimaryChecker {
  /** The last time at which a correct orderer followed a faulty primary. Undefined if none ever did. */
  faultyPrimaryUntilMs: number | undefined;
  readonly #options: PrimaryCheckerOptions;
  /** By orderer. */
  readonly #primaries: number[] = [];
  #startingUntilMs = -Infinity;
  #wasViewLeftAtStart = false;

  constructor(options: PrimaryCheckerOptions) {
    this.#options = options;
  }

  onTick(
    ordererId: number,
    { primary, isStarting, hasLeftView }: Observation,
    nowMs: number,
  ): void {
    const { areLiarsTheOnlyFault, isFaulty, reportViolation } = this.#options;
    if (isFaulty(ordererId)) return;
    const previous = this.#primaries[ordererId] ?? primary;
    this.#primaries[ordererId] = primary;
    if (isStarting) this.#startingUntilMs = nowMs;
    if (nowMs < this.#startingUntilMs + startGraceMs)
      this.#wasViewLeftAtStart ||= hasLeftView || previous !== primary;
    const isExcused = this.#wasViewLeftAtStart || this.faultyPrimaryUntilMs !== undefined;
    if (previous !== primary && areLiarsTheOnlyFault && !isExcused)
      reportViolation(`orderer ${ordererId}: the correct primary ${previous} was replaced`);
    if (isFaulty(primary)) this.faultyPrimaryUntilMs = nowMs;
  }
}
