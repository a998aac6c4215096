/** The clients that wait until the batches with their envelopes are decided or certified. */

import type { SubmitOptions } from '../../api/port.ts';
import type { ChainView } from './chain-lookup.ts';
import type { PendingBatch } from './pending-batch.ts';

export class StageWaits {
  readonly #chain: Pick<ChainView, 'mayReportDecided'>;
  readonly #timers = new Set<NodeJS.Timeout>();

  constructor(chain: Pick<ChainView, 'mayReportDecided'>) {
    this.#chain = chain;
  }

  get count(): number {
    return this.#timers.size;
  }

  /**
   * Calls back once: with true when all batches have reached the stage, which is within a turn of
   * the channel; with false after the timeout or an abort. While this orderer may not report `decided`, a wait
   * for `decided` goes on until `certified`, within the same timeout.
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
      clearTimeout(timer);
      this.#timers.delete(timer);
      signal?.removeEventListener('abort', end);
      if (remaining > 0) for (const batch of batches) batch.forget(onReached);
      onEnd(remaining === 0);
    };
    let stage = wait;
    const waitForStage = (): void => {
      remaining = batches.length;
      for (const batch of batches) batch.whenReached(stage, onReached);
    };
    const onReached = (): void => {
      if (--remaining > 0) return;
      if (stage === 'decided' && !this.#chain.mayReportDecided()) {
        stage = 'certified';
        waitForStage();
      } else end();
    };
    const timer = setTimeout(end, timeoutMs);
    this.#timers.add(timer);
    signal?.addEventListener('abort', end);
    waitForStage();
  }
}
