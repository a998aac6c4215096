/**
 * Shares the thread among clients. A few cheap requests of a connection are served at once. Long
 * pipelines and costly requests of all connections share one slice of time in each round of the event
 * loop, and wait for it in one queue. So blocks, pings and the requests of other clients are served
 * between two slices, however many connections are busy.
 */

type Served = { serve(): void };

const sliceMs = 10;
/** After a slice that one request has stretched beyond this, the next one waits for as long. */
const longSliceMs = 50;
/** Steps of one connection that need no slice. Reading a request and answering it are one each. */
const freeSteps = 32;

/** One call of a connection's `serve`. */
export class Turn {
  readonly startedAtMs = performance.now();
  /** The connection advances it after each reply. */
  nowMs = this.startedAtMs;
  /** True if the connection has work left that must wait for another slice. */
  isOver = false;
  hasUsedSlice = false;
  #freeSteps: number;
  readonly #endsAtMs: number;

  constructor(steps: number, remainingMs: number) {
    this.#freeSteps = steps;
    this.#endsAtMs = this.startedAtMs + remainingMs;
  }

  /** If false, it does not matter whether a step is costly. */
  get hasFreeSteps(): boolean {
    return this.#freeSteps > 0;
  }

  /** False if the next step must wait. */
  allows(isCostly: boolean): boolean {
    if (this.isOver) return false;
    if (!isCostly && this.#freeSteps-- > 0) return true;
    this.isOver = this.nowMs >= this.#endsAtMs;
    this.hasUsedSlice ||= !this.isOver;
    return !this.isOver;
  }
}

export class Turns {
  readonly #waiting = new Set<Served>();
  /** The connection that has just left the queue. */
  #current: Served | undefined;
  #spentMs = 0;
  #isScheduled = false;

  begin(served: Served): Turn {
    if (this.#waiting.has(served)) return new Turn(0, 0);
    const isNext = this.#waiting.size === 0 || served === this.#current;
    return new Turn(freeSteps, isNext ? sliceMs - this.#spentMs : 0);
  }

  /** If the turn is over, `serve` is called again later. */
  end(served: Served, turn: Turn): void {
    if (!turn.hasUsedSlice && !turn.isOver) return;
    if (turn.hasUsedSlice) this.#spentMs += performance.now() - turn.startedAtMs;
    if (turn.isOver) this.#waiting.add(served);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      if (this.#spentMs > longSliceMs) setTimeout(() => this.#beginSlice(), this.#spentMs).unref();
      else this.#beginSlice();
    });
  }

  remove(served: Served): void {
    this.#waiting.delete(served);
  }

  #beginSlice(): void {
    this.#isScheduled = false;
    this.#spentMs = 0;
    // A slice that is used up has had a turn that scheduled the next one.
    for (const served of this.#waiting) {
      if (this.#spentMs >= sliceMs) break;
      this.#waiting.delete(served);
      this.#current = served;
      served.serve();
    }
    this.#current = undefined;
  }
}
