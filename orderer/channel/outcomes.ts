/**
 * Tells the other stages what has become of a decided sequence, or of those that a state transfer has skipped.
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
import type { NewBlock } from '../../ledger/store-interface.ts';
import type { Admission } from '../admission/admission.ts';
import type { CarrierWatch } from '../admission/carrier-watch.ts';
import type { Gathering } from '../admission/gathering.ts';
import type { OwnBatches } from '../admission/own-batches.ts';
import type { AssembledSequence, BlocksStage } from '../blocks/blocks.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { Assembly, CheckpointCertificate, Reference } from '../consensus/types.ts';
import type { DeliverService } from '../deliver/deliver.ts';
import type { EpochHandover } from '../epoch/epoch-handover.ts';
import type { BatchTimer } from '../observability/batch-timer.ts';
import type { PayloadStage } from '../payload/payload.ts';
import type { JournalCompactor } from '../replica/journal-compactor.ts';
import type { ReplicaRunner } from '../replica/replica-runner.ts';
import type { ChannelDependencies, TurnPort } from './dependencies.ts';

type AffectedStages = {
  readonly admission: Admission;
  readonly batchTimer: BatchTimer;
  readonly blocks: BlocksStage;
  readonly carriers: CarrierWatch;
  readonly consensus: ConsensusStatus;
  readonly deliver: DeliverService;
  readonly epochHandover: EpochHandover;
  readonly gathering: Gathering;
  readonly journalCompactor: JournalCompactor;
  readonly ownBatches: OwnBatches;
  readonly payload: PayloadStage;
  readonly replica: ReplicaRunner;
  readonly dependencies: ChannelDependencies;
  readonly port: TurnPort;
  advanceStatistics(): void;
};

export class Outcomes {
  readonly #stages: AffectedStages;
  /** After a start, the sequences of the journal are certified again. The statistics leave them out. */
  readonly #heightAtStart: number;

  constructor(stages: AffectedStages) {
    this.#stages = stages;
    this.#heightAtStart = stages.dependencies.store.height;
  }

  /** Returns true if a client waits for the certificate of this sequence. */
  onAssembled(assembled: AssembledSequence): boolean {
    const { journalCompactor, ownBatches, dependencies } = this.#stages;
    const { sequence, state, effective, hasDuplicates, block, envelopeIds } = assembled;
    const dropped = this.#dropBatchesWithoutEffect(assembled);
    // Only a sequence with a checkpoint has a state. The journal must have it before this replica signs the checkpoint.
    if (state !== '') journalCompactor.appendState(sequence);
    // This answers the clients with `wait=decided`.
    const isCertificateAwaited = ownBatches.onDecided(effective, hasDuplicates, block, envelopeIds);
    this.#releaseSpareCopies(assembled);
    this.#continueOrder(assembled, dropped);
    dependencies.metrics.count('sequences');
    return isCertificateAwaited;
  }

  /** The block, and all before it, are in the ledger. */
  onAppended({ sequence, height, effective }: Assembly): void {
    const { payload, deliver, batchTimer } = this.#stages;
    payload.life.onAppended(effective, sequence);
    this.#stages.advanceStatistics();
    if (height > this.#heightAtStart) batchTimer.onAppended(effective);
    deliver.notifySubscribers();
  }

  /** Answers the clients that wait for the certificate, and records how long their batches took. */
  onCertified({ height, effective }: Assembly): void {
    const { ownBatches, batchTimer } = this.#stages;
    ownBatches.onCertified(effective);
    // Otherwise the latency could count for a second that has passed.
    this.#stages.advanceStatistics();
    if (height > this.#heightAtStart) batchTimer.onCertified(effective);
    else batchTimer.onDropped(effective);
  }

  /**
   * When the core hears that a sequence is certified, it may sign a checkpoint, and so promise that this replica
   * has the block and the state even after a power cut. The block is durable now, and the state is in the journal.
   */
  onDurable(sequence: number): void {
    const { replica, dependencies, port } = this.#stages;
    dependencies.journal.whenDurable(() => {
      replica.input({ kind: 'certified', sequence });
      port.scheduleTurn();
    });
  }

  /** Appends a certified block from another orderer, which the caller has verified. */
  append(block: NewBlock): void {
    this.#stages.blocks.certification.append(block);
    this.#stages.deliver.notifySubscribers();
  }

  /** The stages continue from the state that `catch-up/` has fetched. */
  async onCaughtUp(certificate: CheckpointCertificate, state: Uint8Array): Promise<void> {
    const { blocks, epochHandover, ownBatches, payload, replica, port } = this.#stages;
    const { epoch, log } = this.#stages.dependencies;
    // The next epoch may have taken over the duplicate window.
    if (port.isClosed()) return;
    log({ level: 'info', message: 'caught up', height: certificate.height });
    const isValid = await blocks.installState(certificate, state);
    if (!isValid || port.isClosed()) return;
    const dropped = payload.life.onStateTransfer(certificate.sequence);
    payload.dropObsoleteBeforeSigning(dropped);
    // An own batch may have been stale in one of the skipped sequences.
    if (epoch.config.settings.strictBlocks)
      this.#stages.admission.resubmitter.add(ownBatches.takeBack(dropped));
    ownBatches.onStateTransfer((batch) => blocks.state.canTakeEffect(batch));
    const { lastConfigBlock } = blocks.state.chain;
    const isEpochEnd = lastConfigBlock > epoch.config.block;
    if (isEpochEnd) epochHandover.schedule(lastConfigBlock);
    replica.input({ kind: 'caught-up', certificate, obsolete: dropped, isEpochEnd });
    port.scheduleTurn();
  }

  /** Returns the batches that can never take effect now, some of them twice. Own envelopes in them are admitted again. */
  #dropBatchesWithoutEffect(assembled: AssembledSequence): Reference[] {
    const { admission, ownBatches, payload, batchTimer } = this.#stages;
    const { obsolete: proposedWithoutEffect, stale, rejection } = assembled;
    if (rejection !== undefined) ownBatches.onRejected(proposedWithoutEffect, rejection);
    const storedAndObsolete = payload.life.onOrdered(assembled);
    payload.dropObsoleteBeforeSigning(storedAndObsolete);
    // Own batches are found by their numbers. After the loss of a disk, an old batch 7 of this orderer may take effect
    // while a new batch 7 waits. The new one is taken back here, or `onDecided` would tell its clients that it is ordered.
    admission.resubmitter.add(ownBatches.takeBack(stale));
    admission.resubmitter.add(ownBatches.takeBack(storedAndObsolete));
    const dropped = [...proposedWithoutEffect, ...storedAndObsolete];
    batchTimer.onDropped(dropped);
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
    const { admission, replica, consensus, epochHandover, gathering, payload } = this.#stages;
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
    gathering.begin({
      effective,
      hasWaitingBatches: payload.hasUnorderedBatches,
      waiters: admission.waiters,
      primary: consensus.primary,
    });
  }
}
