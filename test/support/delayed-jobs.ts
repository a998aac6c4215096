/** Jobs that run on the calling thread when a test lets them. They read their arguments only then. */

import { attempt } from '../../base/attempt.ts';
import type { BulkOperations } from '../../ledger/bulk/bulk.ts';
import { indexOperations } from '../../ledger/store/index-operations.ts';
import { jobsOnThisThread } from '../../ledger/store/store-jobs.ts';
import type { Jobs } from '../../orderer/jobs/jobs.ts';

export type ScheduleJob = (kind: 'list' | 'batch' | 'hash' | 'block', run: () => void) => void;

export function delayedJobs(bulk: BulkOperations, bytesMin: number, schedule: ScheduleJob): Jobs {
  const later = <Result>(kind: Parameters<ScheduleJob>[0], work: () => Result) =>
    new Promise<Result>((resolve) => schedule(kind, () => resolve(work())));
  return {
    ...jobsOnThisThread,
    bytesMin,
    scanList: (scanner, list, into, { filters, maybe }) =>
      later('list', () => {
        const count = scanner.scanList(list, into);
        indexOperations.searchFilters(into.envelopeId, maybe, ...filters);
        return count;
      }),
    scanBatch: (scanner, { lengths, envelopes }, into) =>
      later('batch', () => scanner.scanBatch(lengths, envelopes, into)),
    sha256: (bytes) => later('hash', () => bulk.sha256(bytes)),
    join: (batches, into) =>
      later('block', () => {
        // A job leaves no duplicate out, so each envelope gets an ID of its own here.
        let count = 0;
        const distinct = batches.map((batch) => {
          const words = new Uint32Array(2 * batch.lengths.length);
          for (let at = 0; at < words.length; at += 8) words[at] = ++count;
          return { ...batch, envelopeIds: new Uint8Array(words.buffer) };
        });
        const block = attempt(() =>
          bulk.assemble(distinct, bulk.envelopeIdTable(count), 0, () => into),
        );
        return block && { data: block.data, dataHash: block.dataHash };
      }),
  };
}
