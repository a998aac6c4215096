/**
 * Follows whom each correct orderer takes for the primary. While Byzantine backups are the only fault, a
 * correct primary must keep its place. That holds also after a faulty one was replaced. Only a new epoch may choose
 * another, and a view may be lost while an orderer starts.
 */

export type PrimaryCheckerOptions = {
  readonly areLiarsTheOnlyFault: boolean;
  isFaulty(ordererId: number): boolean;
  reportViolation(problem: string): void;
};

/** What an orderer is doing at one of its ticks. */
type Observation = {
  readonly primary: number;
  readonly configBlock: number;
  readonly view: number;
  /** It checks its history after a start, and does not vote yet. */
  readonly isStarting: boolean;
  readonly suspectsView: boolean;
};

/**
 * A view that is suspected this soon after the start of an orderer or an epoch may have lacked votes. A suspicion is never
 * withdrawn, so liars can add their own at any later time.
 */
const startGraceMs = 300;

export class PrimaryChecker {
  /** The last time at which a correct orderer followed a faulty primary. Undefined if none ever did. */
  faultyPrimaryUntilMs: number | undefined;
  readonly #options: PrimaryCheckerOptions;
  /** By orderer. */
  readonly #observations: Observation[] = [];
  #startingUntilMs = -Infinity;
  readonly #excusedViews = new Set<string>();

  constructor(options: PrimaryCheckerOptions) {
    this.#options = options;
  }

  onTick(ordererId: number, observation: Observation, nowMs: number): void {
    const { areLiarsTheOnlyFault, isFaulty, reportViolation } = this.#options;
    if (isFaulty(ordererId)) return;
    const { primary, configBlock, isStarting, suspectsView } = observation;
    const previous = this.#observations[ordererId] ?? observation;
    this.#observations[ordererId] = observation;
    if (isFaulty(primary)) this.faultyPrimaryUntilMs = nowMs;
    const isNewEpoch = previous.configBlock !== configBlock;
    if (isStarting || isNewEpoch) this.#startingUntilMs = nowMs;
    const isReplaced = !isNewEpoch && previous.primary !== primary;
    const view = `${previous.configBlock} ${previous.view}`;
    if (nowMs < this.#startingUntilMs + startGraceMs && (suspectsView || isReplaced))
      this.#excusedViews.add(view);
    const isExcused = isFaulty(previous.primary) || this.#excusedViews.has(view);
    if (isReplaced && areLiarsTheOnlyFault && !isExcused)
      reportViolation(`orderer ${ordererId}: the correct primary ${previous.primary} was replaced`);
  }
}
