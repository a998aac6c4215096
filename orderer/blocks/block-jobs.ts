/**
 * With workers, jobs copy and hash the data of the next large blocks. A job assumes that all batches of its
 * decision take effect, and that none has a duplicate. The assembler uses the result only if both turn
 * out to be true, and otherwise does the work itself.
 */
import {
  type AssembledBlock,
  blockDataBytesMax,
  type EnvelopeIdTable,
} from '../../ledger/bulk/bulk.ts';
import { concat } from '../../ledger/protobuf.ts';
import type { Decision, Digest } from '../consensus/types.ts';
import type { Jobs, JoinedBatches } from '../jobs/jobs.ts';
import type { Batch } from '../payload/batch.ts';
import type { Services } from '../services/services.ts';

export type BlockJobsDependencies = Pick<Services, 'bufferPool' | 'onFatal'> & {
  readonly port: { getBatch(digest: Digest): Batch | undefined; scheduleTurn(): void };
};

/** `buffer` is from the `BufferPool`, and holds the data. It may hold the envelope IDs, too. */
export type BlockContent = AssembledBlock & { readonly buffer: Uint8Array | undefined };

type BlockJob = {
  readonly batches: readonly Batch[];
  readonly buffer: Uint8Array;
  isRunning: boolean;
  result: JoinedBatches | undefined;
};

/** Decisions that may have a job at a time. */
const jobsMax = 4;

export class BlockJobs {
  readonly #jobs: Jobs;
  readonly #dependencies: BlockJobsDependencies;
  /** The buffer of a decision that makes no block is left to the garbage collector. */
  readonly #started = new WeakMap<Decision, BlockJob>();

  constructor(jobs: Jobs, dependencies: BlockJobsDependencies) {
    this.#jobs = jobs;
    this.#dependencies = dependencies;
  }

  /** Starts the jobs of the first decisions. True if the first one has to wait for its job. */
  prepare(waiting: readonly Decision[]): boolean {
    for (const decision of waiting.slice(0, jobsMax))
      if (!this.#started.has(decision)) this.#start(decision);
    return this.#started.get(waiting[0]!)?.isRunning === true;
  }

  #start(decision: Decision): void {
    const { bufferPool, port, onFatal } = this.#dependencies;
    const { references } = decision.proposal;
    // The data hash of a single batch is known.
    if (references.length < 2) return;
    const batches = references.map(({ digest }) => port.getBatch(digest));
    if (!batches.every((batch) => batch !== undefined)) return;
    const bytes = blockDataBytesMax(batches);
    // A Byzantine primary could name one large batch many times, which takes effect once.
    if (bytes < this.#jobs.bytesMin || new Set(batches).size < batches.length) return;
    const idBytes = batches.reduce((sum, { envelopeIds }) => sum + envelopeIds.length, 0);
    const buffer = bufferPool.acquire(bytes + idBytes);
    const job: BlockJob = { batches, buffer, isRunning: true, result: undefined };
    this.#started.set(decision, job);
    this.#jobs.join(batches, buffer.subarray(0, bytes)).then((result) => {
      job.isRunning = false;
      job.result = result;
      port.scheduleTurn();
    }, onFatal);
  }

  /**
   * As `BulkOperations.assemble` for the batches that take effect. Undefined, with `seen` unchanged, if the
   * decision has no job or the assumptions of the job were wrong.
   */
  take(
    decision: Decision,
    effective: readonly Batch[],
    seen: EnvelopeIdTable,
    block: number,
  ): BlockContent | undefined {
    const job = this.#started.get(decision);
    if (job === undefined) return undefined;
    this.#started.delete(decision);
    const { batches, buffer, result } = job;
    // A batch that was dropped and fetched again is another object. Its old buffer may have been reused.
    const areSame = batches.every((batch, index) => batch === effective[index]);
    const ids = batches.map((batch) => batch.envelopeIds);
    // At the end of the buffer, behind the data.
    const envelopeIds = concat(ids, (bytes) => buffer.subarray(buffer.length - bytes));
    if (result !== undefined && areSame && addIfAllNew(seen, envelopeIds, block))
      return { count: envelopeIds.length / 32, envelopeIds, buffer, ...result };
    this.#dependencies.bufferPool.release(buffer);
    return undefined;
  }
}

/** False, with `seen` unchanged, if an ID is in `seen` or occurs twice. */
function addIfAllNew(seen: EnvelopeIdTable, envelopeIds: Uint8Array, block: number): boolean {
  const count = envelopeIds.length / 32;
  if (seen.has(envelopeIds, 0, count, new Uint8Array(count)) > 0) return false;
  if (seen.add(envelopeIds, 0, count, block >>> 0, 0) === count) return true;
  seen.remove(envelopeIds, 0, count);
  return false;
}
