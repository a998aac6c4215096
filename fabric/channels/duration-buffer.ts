/** Collects durations in the thread of a channel, so that the main thread gets few messages. */
import type { DurationName } from '../../orderer/observability/metrics.ts';

const delayMs = 500;

export class DurationBuffer {
  readonly #send: (name: DurationName, seconds: readonly number[]) => void;
  readonly #seconds = new Map<DurationName, number[]>();

  constructor(send: (name: DurationName, seconds: readonly number[]) => void) {
    this.#send = send;
  }

  add(name: DurationName, seconds: number): void {
    if (this.#seconds.size === 0) setTimeout(() => this.#flush(), delayMs);
    const values = this.#seconds.get(name);
    if (values === undefined) this.#seconds.set(name, [seconds]);
    else values.push(seconds);
  }

  #flush(): void {
    for (const [name, seconds] of this.#seconds) this.#send(name, seconds);
    this.#seconds.clear();
  }
}
