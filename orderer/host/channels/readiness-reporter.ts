/** Sends the readiness checks of a channel from its thread to the main thread. */
import type { Check } from '../../../api/port.ts';

const readyIntervalMs = 1_000;
/** Shorter, so that the end of a start or of a view change shows soon. */
const unreadyIntervalMs = 100;

export class ReadinessReporter {
  readonly #read: () => readonly Check[];
  readonly #send: (checks: readonly Check[]) => void;
  #timer: NodeJS.Timeout | undefined;
  #wasReady = false;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  #sentResults = '';

  constructor(read: () => readonly Check[], send: (checks: readonly Check[]) => void) {
    this.#read = read;
    this.#send = send;
  }

  /** Reports now if a result has changed, and then at intervals. */
  report(): void {
    clearTimeout(this.#timer);
    const checks = this.#read();
    const results = checks.map(({ name, pass }) => `${name} ${pass}`).join();
    const isDue = this.#wasReady || performance.now() - this.#sentAtMs >= readyIntervalMs;
    if (isDue || results !== this.#sentResults) {
      this.#send(checks);
      this.#sentAtMs = performance.now();
      this.#sentResults = results;
    }
    // An orderer that only follows a channel is never ready, and need not look often.
    this.#wasReady = checks.every(({ name, pass }) => pass || name === 'consenter');
    const intervalMs = this.#wasReady ? readyIntervalMs : unreadyIntervalMs;
    this.#timer = setTimeout(() => this.report(), intervalMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}
