/** Checks the readiness of the sidecar for probes, and at an interval, so that the log has an outage that no request meets. */
import { sleep } from '../../base/waits.ts';
import type { OutageLog } from './outage-log.ts';
import type { Readiness } from './readiness.ts';

const intervalsMs = { usual: 5_000, outage: 1_000 };

export class Health {
  readonly #check: (closed: AbortSignal) => Promise<Readiness>;
  readonly #outages: OutageLog;
  readonly #closed = new AbortController();
  #checking: Promise<Readiness> | undefined;

  constructor(check: (closed: AbortSignal) => Promise<Readiness>, outages: OutageLog) {
    this.#check = check;
    this.#outages = outages;
  }

  /** Probes need no token, so those that overlap share one check. */
  check(): Promise<Readiness> {
    const { signal } = this.#closed;
    this.#checking ??= this.#check(signal).then((readiness) => {
      this.#checking = undefined;
      if (!signal.aborted) this.#outages.onCheck(readiness.problem);
      return readiness;
    });
    return this.#checking;
  }

  /** Resolves after `close`. */
  async watch(): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      await this.check();
      await sleep(this.#outages.isOutage ? intervalsMs.outage : intervalsMs.usual, signal);
    }
  }

  close(): void {
    this.#closed.abort();
  }
}
