/**
 * Deadlines that share one timer. Nearly all are cancelled long before they are due, so adding and
 * cancelling one leaves the timer as it is. When it fires, it looks at all of them.
 */

export type Deadline = {
  readonly atMs: number;
  readonly onExpiry: () => void;
  /** Its place in the list; −1 once it has expired or is cancelled. */
  index: number;
};

/** Least time between two passes over the list, which may have thousands of deadlines. */
const passIntervalMsMin = 10;

export class Deadlines {
  /** In no particular order. */
  readonly #list: Deadline[] = [];
  /** Keeps the process alive only while there is a deadline. */
  #timer: NodeJS.Timeout | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;

  /** Deadlines that have neither expired nor been cancelled. */
  get count(): number {
    return this.#list.length;
  }

  /** Calls back once after `ms`, unless the deadline is cancelled before. */
  add(ms: number, onExpiry: () => void): Deadline {
    const deadline = { atMs: performance.now() + ms, onExpiry, index: this.#list.length };
    this.#list.push(deadline);
    if (deadline.atMs < this.#timerAtMs) this.#setTimer(deadline.atMs);
    else if (deadline.index === 0) this.#timer?.ref();
    return deadline;
  }

  cancel(deadline: Deadline): void {
    if (deadline.index < 0) return;
    const last = this.#list.pop() as Deadline;
    if (last !== deadline) {
      last.index = deadline.index;
      this.#list[last.index] = last;
    }
    deadline.index = -1;
    if (this.#list.length === 0) this.#timer?.unref();
  }

  #setTimer(atMs: number): void {
    clearTimeout(this.#timer);
    this.#timerAtMs = atMs;
    this.#timer = setTimeout(
      () => this.#expire(),
      Math.max(1, Math.ceil(atMs - performance.now())),
    );
  }

  #expire(): void {
    const nowMs = performance.now();
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const due = this.#list.filter(({ atMs }) => atMs <= nowMs).sort((a, b) => a.atMs - b.atMs);
    for (const deadline of due) {
      // An earlier callback may have cancelled it.
      if (deadline.index < 0) continue;
      this.cancel(deadline);
      deadline.onExpiry();
    }
    const nextMs = this.#list.reduce((first, { atMs }) => Math.min(first, atMs), Infinity);
    if (nextMs < this.#timerAtMs) this.#setTimer(Math.max(nextMs, nowMs + passIntervalMsMin));
  }
}
