/**
 * The long loops for which the store waits. An orderer with workers runs them on other threads
 * (`orderer/jobs/jobs.ts`). The arguments must not change until the promise resolves.
 */
import { type IndexOperations, indexOperations } from './index-operations.ts';

export interface StoreJobs {
  /** As in `index-operations.ts`. */
  mergeEntries(...merge: Parameters<IndexOperations['mergeEntries']>): Promise<unknown>;
  /** Copies the parts to the beginning of `into`, one after another. */
  concat(into: Uint8Array, parts: readonly Uint8Array[]): Promise<unknown>;
}

export const jobsOnThisThread: StoreJobs = {
  mergeEntries: async (...merge) => indexOperations.mergeEntries(...merge),

  async concat(into, parts) {
    let at = 0;
    for (const part of parts) {
      into.set(part, at);
      at += part.length;
    }
  },
};
