/**
 * Decides at which ticks the blocks are signed for which no client or reader waits.
 *
 * Signing, verifying and appending take a third of a block's CPU time, mostly for filling the caches,
 * and delay the transaction that is under way meanwhile. Under steady load that work is therefore
 * done once in several ticks, for all blocks together. The first block after a pause waits for one
 * tick only.
 *
 * The intervals follow the wall clock. A decision needs all or most orderers, so one common pause
 * delays fewer decisions than a pause of each.
 */

export type SigningPaceOptions = {
  readonly window: number;
  readonly viewTimeoutTicks: number;
  readonly tickMs: number;
};

const intervalTicksMax = 5;
/** Blocks of this size gain nothing by waiting, and hold memory. */
const waitingBytesMax = 256 * 1024;

export class SigningPace {
  /** Far below the view timeout, because missing certificates are a cause for suspicion. */
  readonly #intervalTicks: number;
  /** Far below the window, which moves only when its blocks are certified. */
  readonly #waitingBlocksMax: number;
  readonly #tickMs: number;
  /** The number of the last interval in which blocks were signed. */
  #signedInterval: number | undefined;
  #waitingBlocks = 0;
  #waitingBytes = 0;

  constructor({ window, viewTimeoutTicks, tickMs }: SigningPaceOptions) {
    this.#tickMs = tickMs;
    this.#intervalTicks = Math.min(intervalTicksMax, Math.floor(viewTimeoutTicks / 3));
    this.#waitingBlocksMax = window / 8;
  }

  onBlock(bytes: number): void {
    this.#waitingBlocks++;
    this.#waitingBytes += bytes;
  }

  /** Ends the present interval: the next tick signs what waits. */
  endInterval(): void {
    this.#signedInterval = undefined;
  }

  /** Call at each tick. True if the waiting blocks are to be signed. */
  tick(clockMs: number): boolean {
    if (this.#waitingBlocks === 0) return false;
    // Rounded, because a timer can expire a little early.
    const interval = Math.floor(Math.round(clockMs / this.#tickMs) / this.#intervalTicks);
    const isFull =
      this.#waitingBlocks >= this.#waitingBlocksMax || this.#waitingBytes >= waitingBytesMax;
    if (interval === this.#signedInterval && !isFull) return false;
    this.#signedInterval = interval;
    this.#waitingBlocks = 0;
    this.#waitingBytes = 0;
    return true;
  }
}
