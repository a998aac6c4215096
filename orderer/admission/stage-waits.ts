/** The clients that wait until the batches with their envelopes are decided or certified. */
import { Deadlines } from '../../api/deadlines.ts';
import type { SubmitOptions } from '../../api/port.ts';
import type { PendingBatch } from './pending-batch.ts';

export class StageWaits {
  readonly #deadlines = new Deadlines();

  get count(): number {
    return this.#deadlines.count;
  }

  /**
   * Calls back once: with true when all batches have reached the stage, which is within a turn of
   * the channel; with false after the timeout or an abort.
   */
  add(
    batches: readonly PendingBatch[],
    { wait, timeoutMs, signal }: SubmitOptions,
    onEnd: (isComplete: boolean) => void,
  ): void {
    let remaining = batches.length;
    if (remaining === 0 || signal?.aborted) {
      onEnd(remaining === 0);
      return;
    }
    const end = (): void => {
      this.#deadlines.cancel(deadline);
      signal?.removeEventListener('abort', end);
      if (remaining > 0) for (const batch of batches) batch.forget(onReached);
      onEnd(remaining === 0);
    };
    const onReached = (): void => {
      if (--remaining === 0) end();
    };
    const deadline = this.#deadlines.add(timeoutMs, end);
    signal?.addEventListener('abort', end);
    for (const batch of batches) batch.whenReached(wait, onReached);
  }
}
