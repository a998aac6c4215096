/** Tells the other stages what has become of a decided sequence: it is assembled, and then appended. */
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
    // Own batches are found by their numbers. So an obsolete one must be gone before another with its number counts.
    admission.resubmitter.add(ownBatches.takeBack(stale));
    admission.resubmitter.add(ownBatches.takeBack(storedAndObsolete));
    const dropped = [...proposedWithoutEffect, ...storedAndObsolete];
    this.#batchTimer.onDropped(dropped);
    return dropped;
  }

  /** Fabric's clients send an envelope to all orderers. Those that hold a copy wait for the batch that carries it. */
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
    if (consensus.accepted !== sequence) return;
    const hasWaitingBatches = payload.hasUnorderedBatches;
    gathering.begin({ effective, hasWaitingBatches, primary: consensus.primary });
  }
}
