/**
 * Follows whom each correct orderer takes for the primary. While Byzantine backups are the only fault, a
 * correct primary must keep its place. A new view or epoch with the same primary replaces nobody.
 */

export type PrimaryCheckerOptions = {
  readonly areLiarsTheOnlyFault: boolean;
  isFaulty(ordererId: number): boolean;
  reportViolation(problem: string): void;
};

/** A primary proposes nothing while it checks its history after a start. The view change may end this much later. */
const startGraceMs = 300;

export class PrimaryChecker {
  /** The last time at which a correct orderer followed a faulty primary. Undefined if none ever did. */
  faultyPrimaryUntilMs: number | undefined;
  readonly #options: PrimaryCheckerOptions;
  /** By orderer. */
  readonly #primaries: number[] = [];
  readonly #startingUntilMs: number[] = [];

  constructor(options: PrimaryCheckerOptions) {
    this.#options = options;
  }

  /** Call at each tick of an orderer that has not begun to vote since its start. */
  onStarting(ordererId: number, nowMs: number): void {
    this.#startingUntilMs[ordererId] = nowMs;
  }

  /** Call at each tick of an orderer. */
  onPrimary(ordererId: number, primary: number, nowMs: number): void {
    const { areLiarsTheOnlyFault, isFaulty, reportViolation } = this.#options;
    if (isFaulty(ordererId)) return;
    const previous = this.#primaries[ordererId] ?? primary;
    this.#primaries[ordererId] = primary;
    const isExcused =
      this.faultyPrimaryUntilMs !== undefined ||
      nowMs < (this.#startingUntilMs[previous] ?? -Infinity) + startGraceMs;
    if (previous !== primary && areLiarsTheOnlyFault && !isExcused)
      reportViolation(`orderer ${ordererId}: the correct primary ${previous} was replaced`);
    if (isFaulty(primary)) this.faultyPrimaryUntilMs = nowMs;
  }
}
