/**
 * The long loops for which the store waits. An orderer with workers runs them on other threads
 * (`orderer/jobs/jobs.ts`). The arguments must not change until the promise resolves.
 */
import { type BlockCreators, findCreators } from '../bulk/block-creators.ts';
import { type IndexOperations, indexOperations } from './index-operations.ts';

export interface StoreJobs {
  /** As in `index-operations.ts`. */
  mergeEntries(...merge: Parameters<IndexOperations['mergeEntries']>): Promise<unknown>;
  /** Copies the parts to the beginning of `into`, one after another. */
  concat(into: Uint8Array, parts: readonly Uint8Array[]): Promise<unknown>;
  /** Undefined if no other thread can compute it. */
  readonly crc32?: ((bytes: Uint8Array) => Promise<number>) | undefined;
  /** As in `bulk/block-creators.ts`. */
  findCreators(data: Uint8Array, creatorsMax: number): Promise<BlockCreators>;
}

export const jobsOnThisThread: StoreJobs = {
  mergeEntries: async (...merge) => indexOperations.mergeEntries(...merge),
  findCreators: async (data, creatorsMax) => findCreators(data, creatorsMax),

  async concat(into, parts) {
    let at = 0;
    for (const part of parts) {
      into.set(part, at);
      at += part.length;
    }
  },
};
