/** What a download knows of one source. It determines when that source is asked, for how much, and with which timeout. */

import type { Piece } from './pieces.ts';

/** The size of a piece. That is a little less than one response holds. */
const pieceBlocksMax = 256;
const pieceBytes = 15 << 17;
/** Ticks after which a response is late, and its piece is requested from another source, too. */
export const lateTicks = 20;
/** Ticks after which a request has failed, if the slowness of its source is 1. */
const timeoutTicks = 300;
const slownessMax = 16;
/** Ticks for which a claimed height is believed without a response that supports it. */
const unprovenTicksMax = 300;
/** Ticks for which a source is not asked again for a block that it has refused. */
const refusalTicks = 40;
/** Pause of a source after a failure or invalid blocks. Each consecutive one doubles it. */
const backoffTicks = {
  failed: { first: 10, max: 80 },
  invalid: { first: 3_000, max: 60_000 },
} as const;

export class SourceRecord<S> {
  readonly source: S;
  /** Number of blocks that the source claims to have. */
  height = 0;
  requested: Piece<unknown> | undefined;
  requestCount = 0;
  /** Ticks since the last request. */
  requestTicks = 0;
  /** The number of its last response among those of all sources. */
  lastResponse = 0;
  /** Consecutive failures. */
  failures = 0;
  /** By block that it has refused: the ticks until it is asked for that one again. */
  readonly refusals = new Map<number, number>();
  #pauseTicks = 0;
  #unprovenTicks = 0;
  /** The duration of its last request. */
  #responseTicks = 0;
  /**
   * Multiplies the timeout, and divides the size of a piece. Each timeout doubles it, and each quick response halves it.
   * Otherwise a slow link would fill with the responses to repeated requests, and each would take longer than the last.
   */
  #slowness = 1;

  constructor(source: S) {
    this.source = source;
  }

  get isCredible(): boolean {
    return this.#unprovenTicks < unprovenTicksMax;
  }

  get hasTimedOut(): boolean {
    return this.requested !== undefined && this.requestTicks >= this.#slowness * timeoutTicks;
  }

  mayBeAskedFor(block: number): boolean {
    const isIdle = this.requested === undefined && this.#pauseTicks <= 0;
    return isIdle && block < this.height && (this.refusals.get(block) ?? 0) <= 0;
  }

  /**
   * True if another source has worked on its piece for so long that this one would have brought it twice. On narrow links
   * every response is late, and a second copy would only take their bandwidth. A slow liar just disqualifies itself.
   */
  mayRelieve(other: SourceRecord<S>): boolean {
    return other.requestTicks >= 2 * this.#responseTicks;
  }

  /** How many blocks of this size the source is asked for at once. */
  countBlocks(blockBytes: number): number {
    const bytes = this.#responseTicks >= lateTicks / 2 ? pieceBytes / 2 : pieceBytes;
    // The next blocks may be far larger than the last ones, so a very slow source is asked for a single one.
    const countMax = this.#slowness < slownessMax / 2 ? pieceBlocksMax : 1;
    return Math.max(1, Math.floor(Math.min(bytes / blockBytes, countMax) / this.#slowness));
  }

  tick(ledgerHeight: number): void {
    this.#pauseTicks--;
    this.requestTicks++;
    if (this.height > ledgerHeight) this.#unprovenTicks++;
    for (const [block, ticks] of this.refusals) {
      if (block < ledgerHeight) this.refusals.delete(block);
      else this.refusals.set(block, ticks - 1);
    }
  }

  /** `count`: the number of blocks, or undefined if the request has failed. */
  onResponse(from: number, count: number | undefined): void {
    this.#responseTicks = count ? this.requestTicks : 0;
    if (count === 0) this.refusals.set(from, refusalTicks);
    else if (count !== undefined && this.requestTicks < timeoutTicks / 4)
      this.#slowness = Math.max(1, this.#slowness / 2);
  }

  onAppended(count: number, bytes: number, ledgerHeight: number): void {
    this.failures = 0;
    // A few blocks do not support a higher claim, because a liar can pass on each new block of the chain.
    const isLarge = count >= pieceBlocksMax / 4 || bytes >= pieceBytes / 4;
    if (isLarge || ledgerHeight >= this.height) this.#unprovenTicks = 0;
  }

  /** Gives up the open request. Its piece is requested from another source at once. */
  giveUp(): void {
    if (this.hasTimedOut) this.#slowness = Math.min(2 * this.#slowness, slownessMax);
    this.requested!.waitTicks = 0;
    this.requested = undefined;
    this.backOff('failed');
  }

  backOff(reason: keyof typeof backoffTicks): void {
    const { first, max } = backoffTicks[reason];
    this.#pauseTicks = Math.max(this.#pauseTicks, Math.min(first * 2 ** this.failures++, max));
  }
}
