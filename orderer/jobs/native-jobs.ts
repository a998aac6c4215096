/** Implements `Jobs` with threads of the addon (`native/bulk/jobs_wrap.h`), for its scanners. */
import { budget } from '../../base/limits/budget.ts';
import { allocateBytes } from '../../ledger/allocate-bytes.ts';
import {
  creatorWords,
  readCreators,
  referenceFindCreators,
} from '../../ledger/bulk/block-creators.ts';
import { columnArguments, loadBulkAddon, nativeScannerOf } from '../../ledger/bulk/native.ts';
import { withAllCores } from '../runtime/cores.ts';
import type { Jobs } from './jobs.ts';

type PendingJob = {
  readonly resolve: (result: number) => void;
  /** Keeps the memory that the job uses from the garbage collector. */
  readonly used: readonly unknown[];
};

const pending = new Map<number, PendingJob>();
let areThreadsStarted = false;

function onResult(number: number, result: number): void {
  pending.get(number)!.resolve(result);
  pending.delete(number);
}

/**
 * The first job of each thread adds `threadCount` threads to those of the process, as far as the budget has room.
 * All callers share them. Throws without the addon.
 */
export function nativeJobs(threadCount: number): Jobs {
  const { jobs } = loadBulkAddon();
  const { crc32 } = jobs;
  const threadsMax = Math.max(threadCount, budget.jobThreads);
  const run = (addJob: () => number, ...used: readonly unknown[]) =>
    new Promise<number>((resolve) => {
      if (!areThreadsStarted) withAllCores(() => jobs.start(threadCount, threadsMax, onResult));
      areThreadsStarted = true;
      pending.set(addJob(), { resolve, used });
    });
  return {
    bytesMin: 32 << 10,

    scanList(scanner, list, into, { filters, maybe }) {
      const native = nativeScannerOf(scanner);
      const addJob = () => native.addListJob(list, ...columnArguments(into), maybe, ...filters);
      return run(addJob, native, list, into, maybe, filters);
    },

    scanBatch(scanner, { lengths, envelopes }, into) {
      const native = nativeScannerOf(scanner);
      const addJob = () => native.addBatchJob(lengths, envelopes, ...columnArguments(into));
      return run(addJob, native, lengths, envelopes, into);
    },

    mergeEntries: (...merge) => run(() => jobs.mergeEntries(...merge), merge),

    concat: (into, parts) => run(() => jobs.concat(into, ...parts), into, parts),

    crc32: crc32 && ((bytes) => run(() => crc32(bytes), bytes)),

    async findCreators(data, creatorsMax) {
      const words = new Uint32Array(creatorWords(creatorsMax));
      const isCanonical = (await run(() => jobs.findCreators(data, words), data, words)) === 1;
      return isCanonical ? readCreators(data, words) : referenceFindCreators(data, creatorsMax);
    },

    async sha256(bytes) {
      const digest = allocateBytes(32);
      await run(() => jobs.sha256(bytes, digest), bytes, digest);
      return digest;
    },

    async join(batches, into) {
      const dataHash = allocateBytes(32);
      const parts = batches.flatMap(({ lengths, envelopes }) => [lengths, envelopes]);
      const length = await run(() => jobs.join(into, dataHash, ...parts), into, dataHash, parts);
      return length < 0 ? undefined : { data: into.subarray(0, length), dataHash };
    },
  };
}
