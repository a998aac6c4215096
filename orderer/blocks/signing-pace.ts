/**
 * Decides at which ticks the blocks are signed for which no client or reader waits.
 *
 * Signing, verifying and appending take a third of a block's CPU time, mostly for filling the caches,
 * and delay the transaction that is under way meanwhile. Under steady load that work is therefore
 * done once in several ticks, for all blocks together. The first block after a pause waits for one
 * tick only.
 */

export type SigningPaceOptions = {
  readonly window: number;
  readonly viewTimeoutTicks: number;
};

const intervalTicksMax = 5;
/** Blocks of this size gain nothing by waiting, and hold memory. */
const waitingBytesMax = 256 * 1024;

export class SigningPace {
  /** Far below the view timeout, because missing certificates are a cause for suspicion. */
  readonly #intervalTicks: number;
  /** Far below the window, which moves only when its blocks are certified. */
  readonly #waitingBlocksMax: number;
  #ticksLeft = 0;
  #waitingBlocks = 0;
  #waitingBytes = 0;

  constructor({ window, viewTimeoutTicks }: SigningPaceOptions) {
    this.#intervalTicks = Math.min(intervalTicksMax, Math.floor(viewTimeoutTicks / 3));
    this.#waitingBlocksMax = window / 8;
  }

  onBlock(bytes: number): void {
    this.#waitingBlocks++;
    this.#waitingBytes += bytes;
  }

  /** Ends the present interval: the next tick signs what waits. */
  endInterval(): void {
    this.#ticksLeft = 0;
  }

  /** Call at each tick. True if the waiting blocks are to be signed. */
  tick(ticksPassed: number): boolean {
    this.#ticksLeft = Math.max(0, this.#ticksLeft - ticksPassed);
    if (this.#waitingBlocks === 0) return false;
    // Only the time starts an interval, so that the orderers sign at the same ticks.
    if (this.#ticksLeft === 0) this.#ticksLeft = this.#intervalTicks;
    else if (this.#waitingBlocks < this.#waitingBlocksMax && this.#waitingBytes < waitingBytesMax)
      return false;
    this.#waitingBlocks = 0;
    this.#waitingBytes = 0;
    return true;
  }
}
