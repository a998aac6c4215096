/**
 * Makes a batch of the envelopes that this orderer has admitted: encodes and hashes it. With
 * workers, a job hashes a large batch while the next one fills. Batches leave in the order of their numbers.
 */

import type { Epoch } from '../epoch/epoch.ts';
import { JobLine } from '../jobs/jobs.ts';
import type { Services } from '../services/services.ts';
import {
  type Batch,
  encodeBatch,
  hashBatch,
  type UnhashedBatch,
  type UnsealedBatch,
} from './batch.ts';

export type SealerDependencies = Pick<Services, 'bulk' | 'jobs' | 'metrics' | 'onFatal'> & {
  readonly epoch: Epoch;
  readonly self: number;
  readonly incarnation: number;
  readonly onSealed: (batch: Batch) => void;
  readonly scheduleTurn: () => void;
};

/** Batches that are hashed at a time. */
const jobsMax = 4;

export class BatchSealer {
  readonly #dependencies: SealerDependencies;
  readonly #hashing: JobLine;

  constructor(dependencies: SealerDependencies) {
    this.#dependencies = dependencies;
    this.#hashing = new JobLine(jobsMax, dependencies.onFatal);
  }

  /** The batch takes over the buffer of the envelopes. */
  encode(number: number, unsealed: UnsealedBatch, searchedHeight: number): UnhashedBatch {
    const { epoch, self: origin, incarnation, metrics } = this.#dependencies;
    const { settings, sequence } = epoch.config;
    const configSequence = settings.strictBlocks ? searchedHeight : sequence;
    const header = { origin, incarnation, number, configSequence };
    metrics.count('batches');
    return encodeBatch(epoch.id, header, unsealed);
  }

  /** Calls `onSealed`: at once, unless this batch or an earlier one needs a job. */
  seal(unhashed: UnhashedBatch): void {
    const { bulk, jobs, onSealed, scheduleTurn } = this.#dependencies;
    const { envelopes } = unhashed;
    if (jobs === undefined || (envelopes.length < jobs.bytesMin && this.#hashing.isEmpty)) {
      onSealed(hashBatch(bulk, unhashed));
      return;
    }
    this.#hashing.add(
      () => jobs.sha256(envelopes),
      (envelopesHash) => {
        onSealed(hashBatch(bulk, unhashed, envelopesHash));
        scheduleTurn();
      },
    );
  }

  /** The pool keeps the envelopes of the batches that were not sent, and the next epoch resubmits them. */
  close(): void {
    this.#hashing.close();
  }
}
