/**
 * Follows the tasks that read much of the ledger, at a start and at the beginning of an epoch. If they
 * last longer than a second, the log and a readiness check show their progress, so that operators and
 * commands can tell a slow orderer from one that hangs.
 */
import type { Check } from '../../../api/port.ts';
import type { OnProgress } from '../../../ledger/store-interface.ts';
import type { Log } from '../../observability/log.ts';

const intervalMs = 1_000;

export class ProgressWatch {
  /** A failing check while a long task is under way; otherwise undefined. */
  check: Check | undefined;
  readonly #log: Log;
  readonly #onOpening: (check: Check) => void;

  /** The time of the last report, or else of the beginning of the work. */
  #sinceMs: number | undefined = performance.now();
  #isOpen = false;

  /** `onOpening` gets each report until the channel is open. */
  constructor(log: Log, onOpening: (check: Check) => void) {
    this.#log = log;
    this.#onOpening = onOpening;
  }

  readonly onProgress: OnProgress = (task, done, total) => {
    if (done >= total) {
      if (this.#isOpen) this.check = this.#sinceMs = undefined;
      return;
    }
    const nowMs = performance.now();
    this.#sinceMs ??= nowMs;
    if (nowMs < this.#sinceMs + intervalMs) return;
    this.#sinceMs = nowMs;
    const note = `${task}: ${done} of ${total} blocks`;
    this.#log({ level: 'info', message: 'reading the ledger', note });
    const [observed, hint] = this.#isOpen
      ? ['busy', `the channel reads its ledger (${note})`]
      : ['inactive', `the channel is being opened (${note})`];
    this.check = { name: 'channel', pass: false, observed, hint, progress: { task, done, total } };
    if (!this.#isOpen) this.#onOpening(this.check);
  };

  onOpen(): void {
    this.#isOpen = true;
    this.check = this.#sinceMs = undefined;
  }
}
