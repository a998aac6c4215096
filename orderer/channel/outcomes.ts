/**
 * Tells the other stages what has become of a decided sequence.
 *
 * The protocol decides only a list of references to batches. What those mean is known when the stage of blocks has
 * *assembled* the sequence. Each batch then has one of three fates:
 *
 * - It is *effective*: its number is used up, and its envelopes are in the block, except for duplicates.
 * - It is effective and *stale*: its number is used up, but it came too late for its envelopes (`blocks/stale-batches.ts`).
 * - It is *obsolete*: its number was used up before, so it has no effect. A stored batch that the sequence does not name
 *   becomes obsolete, too, if another batch has just used its number.
 *
 * Several stages wait for that: admission to answer clients or to admit envelopes again, the payload stage to free its
 * memory, and the protocol to go on. The order in which they are told matters, so it stands here, in one place.
 */
import type { Admission } from '../admission/admission.ts';
import type { CarrierWatch } from '../admission/carrier-watch.ts';
import type { Gathering } from '../admission/gathering.ts';
import type { OwnBatches } from '../admission/own-batches.ts';
import type { AssembledSequence } from '../blocks/blocks.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { Assembly, Reference } from '../consensus/types.ts';
import type { DeliverService } from '../deliver/deliver.ts';
import type { EpochHandover } from '../epoch/epoch-handover.ts';
import type { BatchTimer } from '../observability/batch-timer.ts';
import type { PayloadStage } from '../payload/payload.ts';
import type { JournalCompactor } from '../replica/journal-compactor.ts';
import type { ReplicaRunner } from '../replica/replica-runner.ts';
import type { Services } from '../services/services.ts';

type AffectedStages = {
  readonly admission: Admission;
  readonly carriers: CarrierWatch;
  readonly consensus: ConsensusStatus;
  readonly deliver: DeliverService;
  readonly epochHandover: EpochHandover;
  readonly gathering: Gathering;
  readonly journalCompactor: JournalCompactor;
  readonly ownBatches: OwnBatches;
  readonly payload: PayloadStage;
  readonly replica: ReplicaRunner;
  advanceStatistics(): void;
};

export class Outcomes {
  readonly #stages: AffectedStages;
  readonly #batchTimer: BatchTimer;
  readonly #metrics: Services['metrics'];
  /** After a start, the sequences of the journal are certified again. The statistics leave them out. */
  readonly #heightAtStart: number;

  constructor(
    stages: AffectedStages,
    batchTimer: BatchTimer,
    { metrics, store }: Pick<Services, 'metrics' | 'store'>,
  ) {
    this.#stages = stages;
    this.#batchTimer = batchTimer;
    this.#metrics = metrics;
    this.#heightAtStart = store.height;
  }

  /** Returns true if a client waits for the certificate of this sequence. */
  onAssembled(assembled: AssembledSequence): boolean {
    const { journalCompactor, ownBatches } = this.#stages;
    const { sequence, state, effective, hasDuplicates, block, envelopeIds } = assembled;
    const dropped = this.#dropBatchesWithoutEffect(assembled);
    // Only a sequence with a checkpoint has a state. The journal must have it before this replica signs the checkpoint.
    if (state !== '') journalCompactor.appendState(sequence);
    // This answers the clients with `wait=decided`.
    const isCertificateAwaited = ownBatches.onDecided(effective, hasDuplicates, block, envelopeIds);
    this.#releaseSpareCopies(assembled);
    this.#continueOrder(assembled, dropped);
    this.#metrics.count('sequences');
    return isCertificateAwaited;
  }

  /** The block, and all before it, are in the ledger. */
  onAppended({ sequence, height, effective }: Assembly): void {
    const { payload, deliver } = this.#stages;
    payload.life.onAppended(effective, sequence);
    this.#stages.advanceStatistics();
    if (height > this.#heightAtStart) this.#batchTimer.onAppended(effective);
    deliver.notifySubscribers();
  }

  /** Records how long the batches of this sequence took until their certificate. */
  recordLatency({ height, effective }: Assembly): void {
    // Otherwise the latency could count for a second that has passed.
    this.#stages.advanceStatistics();
    if (height > this.#heightAtStart) this.#batchTimer.onCertified(effective);
    else this.#batchTimer.onDropped(effective);
  }

  /** Returns the batches that can never take effect now, some of them twice. Own envelopes in them are admitted again. */
  #dropBatchesWithoutEffect(assembled: AssembledSequence): Reference[] {
    const { admission, ownBatches, payload } = this.#stages;
    const { obsolete: proposedWithoutEffect, stale, rejection } = assembled;
    if (rejection !== undefined) ownBatches.onRejected(proposedWithoutEffect, rejection);
    const storedAndObsolete = payload.life.onOrdered(assembled);
    payload.dropObsoleteBeforeSigning(storedAndObsolete);
    // Own batches are found by their numbers. After the loss of a disk, an old batch 7 of this orderer may take effect
    // while a new batch 7 waits. The new one is taken back here, or `onDecided` would tell its clients that it is ordered.
    admission.resubmitter.add(ownBatches.takeBack(stale));
    admission.resubmitter.add(ownBatches.takeBack(storedAndObsolete));
    const dropped = [...proposedWithoutEffect, ...storedAndObsolete];
    this.#batchTimer.onDropped(dropped);
    return dropped;
  }

  /**
   * Fabric's clients send each envelope to all orderers, and ordering all those copies would multiply the work. So most
   * orderers hold their copy back while another one carries the envelope (`admission/carrier-watch.ts`). They can drop it
   * now, unless the batch was stale, and so has left its envelopes out.
   */
  #releaseSpareCopies({ effective, stale }: AssembledSequence): void {
    const { carriers, payload } = this.#stages;
    if (!carriers.isBusy) return;
    for (const reference of effective)
      if (!stale.includes(reference)) carriers.onDecided(payload.get(reference.digest)!);
  }

  /** Tells the protocol the result, so that it can propose the next sequence, or end the epoch. */
  #continueOrder(assembled: AssembledSequence, obsolete: readonly Reference[]): void {
    const { replica, consensus, epochHandover, gathering, payload } = this.#stages;
    const { sequence, height, tip, state, effective, stale, isEpochEnd } = assembled;
    if (isEpochEnd) epochHandover.schedule(height - 1);
    replica.input({
      kind: 'assembled',
      sequence,
      height,
      tip,
      state,
      effective,
      stale,
      obsolete,
      isEpochEnd,
    });
    // Waiting for the clients that have just been answered is of use only if no later sequence is in flight.
    if (consensus.accepted !== sequence) return;
    const hasWaitingBatches = payload.hasUnorderedBatches;
    gathering.begin({ effective, hasWaitingBatches, primary: consensus.primary });
  }
}
