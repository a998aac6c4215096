/**
 * *Jobs* are the loops of `ledger/bulk/bulk.ts` over a large list, batch or block, on other threads,
 * and those of the store. A job computes a result from its arguments and changes no state. So a stage that
 * has jobs makes the same checks in the same order as one without them, and only finds a part of its work done.
 */
import type { AssembledBlock, Columns, EncodedBatch, Scanner } from '../../ledger/bulk/bulk.ts';
import type { StoreJobs } from '../../ledger/store/store-jobs.ts';

export type JoinedBatches = Pick<AssembledBlock, 'data' | 'dataHash'>;

/** `maybe` gets a 1 for each row whose ID one of the filters may contain. */
type Search = { readonly filters: readonly Uint32Array[]; readonly maybe: Uint8Array };

/** The arguments must not change until the promise resolves, unless a method allows that. */
export interface Jobs extends StoreJobs {
  /** Less input takes less time than the way to another thread and back. */
  readonly bytesMin: number;
  /** As the scanner's method. Then searches the IDs of the rows, as `ledger/store/index-operations.ts` does. */
  scanList(scanner: Scanner, list: Uint8Array, into: Columns, search: Search): Promise<number>;
  /** As the scanner's method. */
  scanBatch(
    scanner: Scanner,
    batch: Pick<EncodedBatch, 'lengths' | 'envelopes'>,
    into: Columns,
  ): Promise<number>;
  sha256(bytes: Uint8Array): Promise<Uint8Array>;
  /**
   * The result of `assemble` if no envelope is a duplicate. `into` has `blockDataBytesMax` bytes. The batches
   * may be overwritten meanwhile; the result is then undefined or wrong.
   */
  join(batches: readonly EncodedBatch[], into: Uint8Array): Promise<JoinedBatches | undefined>;
}

type Item = { readonly start: () => void; finish: (() => void) | undefined };

/**
 * Passes on items in the order of their arrival, each after its job. It runs few jobs at a time, so that
 * the items of one source cannot fill the queue that all sources share.
 */
export class JobLine {
  readonly #jobsMax: number;
  readonly #onError: (error: Error) => void;
  /** The first `#jobsMax` are started. */
  readonly #items: Item[] = [];
  #isClosed = false;

  /** `onError` gets the errors of jobs and callbacks. */
  constructor(jobsMax: number, onError: (error: Error) => void) {
    this.#jobsMax = jobsMax;
    this.#onError = onError;
  }

  /** True if an item without a job can bypass the line, because it would overtake none. */
  get isEmpty(): boolean {
    return this.#items.length === 0;
  }

  /** `onResult` is never called during this call. */
  add<Result>(job: () => Promise<Result>, onResult: (result: Result) => void): void {
    if (this.#isClosed) return;
    const run = async (): Promise<void> => {
      const result = await job();
      item.finish = () => onResult(result);
      this.#finishItems();
    };
    const item: Item = { start: () => void run().catch(this.#onError), finish: undefined };
    if (this.#items.push(item) <= this.#jobsMax) item.start();
  }

  /** Drops all items, and those that are added later, without a callback. Jobs may still be running. */
  close(): void {
    this.#isClosed = true;
    this.#items.length = 0;
  }

  #finishItems(): void {
    for (let first = this.#items[0]; first?.finish !== undefined; first = this.#items[0]) {
      this.#items.shift();
      this.#items[this.#jobsMax - 1]?.start();
      first.finish();
    }
  }
}
