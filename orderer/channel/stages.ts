/**
 * The stages of a channel during one epoch, connected by plain calls. The calls that one transaction
 * takes, from the client's list to the readers:
 *
 * The orderer that the client submits to:
 *   1. `SubmissionQueue.submit`           admission/submission-queue.ts  joins it with others
 *   2. `Admission.admit`                  admission/admission.ts         validates the envelopes
 *   3. `EnvelopePool.add`                 admission/envelope-pool.ts     adds them to the open batch
 *   4. `OwnBatches.sealIfDue`             admission/own-batches.ts       seals the batch when due
 *   5. `PayloadStage.publish`             payload/payload.ts             sends it to all, journals it
 *
 * Every other orderer:
 *   6. `BatchReceiver.onPush`             payload/batch-receiver.ts      checks and journals it
 *
 * Every orderer:
 *   7. `BatchLife.begin`                  payload/batch-life.ts          validates it, reports it as ready
 *   8. `ReplicaRunner.input`              replica/replica-runner.ts      passes that to the protocol
 *   9. `step`                             consensus/pbft/step.ts         proposes, votes and decides
 *  10. `BlocksStage.addDecision`          blocks/blocks.ts               takes over the decision
 *  11. `Assembler.assembleNext`           blocks/assembler.ts            makes a block of it
 *  12. `OwnBatches.onDecided`             admission/own-batches.ts       answers `wait=decided`
 *
 * At once if a client or a reader waits for the block, and otherwise within a few ticks:
 *  13. `BlockSigner.signUrgent`           blocks/block-signer.ts         signs it, sends the signature
 *  14. `Certifier.isCertified`            blocks/certifier.ts            verifies a quorum of signatures
 *  15. `OwnBatches.onCertified`           admission/own-batches.ts       answers `wait=certified`
 *  16. `ChainStore.append`                ledger/store/chain-store.ts    stores the certified block
 *  17. `DeliverService.notifySubscribers` deliver/deliver.ts             notifies readers
 */

import type { NewBlock } from '../../ledger/store/store.ts';
import { validateUpdate } from '../../ledger/updates/update.ts';
import { Admission } from '../admission/admission.ts';
import { CarrierWatch } from '../admission/carrier-watch.ts';
import type { AdmissionDependencies } from '../admission/dependencies.ts';
import { EnvelopePool } from '../admission/envelope-pool.ts';
import { Gathering } from '../admission/gathering.ts';
import { OwnBatches } from '../admission/own-batches.ts';
import { type AssembledSequence, BlocksStage } from '../blocks/blocks.ts';
import type { ChannelState } from '../blocks/channel-state.ts';
import type { CatchUp } from '../catch-up/catch-up.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { Assembly } from '../consensus/types.ts';
import { DeliverService } from '../deliver/deliver.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import { codecContext } from '../epoch/epoch.ts';
import { EpochHandover } from '../epoch/epoch-handover.ts';
import { BatchTimer } from '../observability/batch-timer.ts';
import { createTrace } from '../observability/epoch-trace.ts';
import { encodeBatch } from '../payload/batch.ts';
import { BatchBuffer } from '../payload/batch-buffer.ts';
import { verifiersOf } from '../payload/batch-verifier.ts';
import { PayloadStage } from '../payload/payload.ts';
import type { RecoveredState } from '../recovery/journal-replay.ts';
import { JournalCompactor } from '../replica/journal-compactor.ts';
import { ReplicaRunner } from '../replica/replica-runner.ts';
import { createCatchUp } from './catch-up-wiring.ts';
import { ChainConflict } from './chain-conflict.ts';
import type { ChannelDependencies, NodeOptions, TurnPort } from './dependencies.ts';
import { Peers } from './peers.ts';
import { ProposedConfigs } from './proposed-configs.ts';
import { type RestoredReplica, restoreReplica } from './restore-replica.ts';

export class Stages {
  readonly admission: Admission;
  readonly pool: EnvelopePool;
  readonly gathering: Gathering;
  readonly ownBatches: OwnBatches;
  readonly payload: PayloadStage;
  readonly replica: ReplicaRunner;
  readonly blocks: BlocksStage;
  readonly deliver: DeliverService;
  // These are not on the way of a transaction.
  readonly consensus: ConsensusStatus;
  readonly carriers: CarrierWatch;
  readonly journalCompactor: JournalCompactor;
  readonly catchUp: CatchUp;
  readonly peers: Peers;
  readonly conflict: ChainConflict;
  readonly epochHandover: EpochHandover;
  readonly #options: NodeOptions;
  readonly #dependencies: ChannelDependencies;
  readonly #port: TurnPort;
  readonly #proposedConfigs: ProposedConfigs;
  readonly #batchTimer: BatchTimer;
  readonly #heightAtStart: number;

  /** `previous`: the stages of the previous epoch. Their clients and readers stay connected. */
  constructor(
    options: NodeOptions,
    dependencies: ChannelDependencies,
    port: TurnPort,
    recovered: RecoveredState,
    previous: Stages | undefined,
  ) {
    const { epoch, bulk, journal, store } = dependencies;
    const { settings, consenters } = epoch.config;
    const trace = createTrace(consenters, dependencies.log);
    const restored = restoreReplica(options, dependencies, recovered, trace, (...report) =>
      this.peers.equivocationDetector.observe(...report),
    );
    this.#options = options;
    this.#dependencies = { ...dependencies, trace, onFatal: port.onFatal };
    this.#port = port;
    this.#batchTimer = new BatchTimer(options.self, dependencies.metrics);
    this.#heightAtStart = store.height;
    this.consensus = epoch.protocol.status(restored.state);
    this.peers = new Peers(this.consensus, dependencies);
    this.#proposedConfigs = new ProposedConfigs(
      dependencies,
      this.peers,
      () => this.blocks.state.timeMs,
    );
    this.epochHandover = new EpochHandover(trace);
    this.journalCompactor = new JournalCompactor(epoch, journal, restored.state, {
      stateAt: (sequence) => this.blocks.stateAt(sequence),
      onStable: (sequence) => this.payload.life.onCheckpoint(sequence),
      afterTrim: (sequence) => this.blocks.forgetStatesBelow(sequence + 1),
    });
    this.pool = new EnvelopePool(
      bulk,
      new BatchBuffer(dependencies.bufferPool),
      {
        ...settings,
        poolBytesMax: () => options.poolBytesMax(epoch.config),
        poolEnvelopesMax: settings.duplicateWindow,
      },
      dependencies.clock,
    );
    this.gathering = new Gathering(options, dependencies.timers, {
      onBatchDue: () => port.scheduleTurn(),
      onProposalDue: () => this.#onProposalDue(),
    });
    this.ownBatches = this.#makeOwnBatches();
    this.payload = this.#makePayload();
    this.replica = this.#makeReplica(restored);
    this.blocks = this.#makeBlocks(restored.channelState, recovered.states, previous?.blocks);
    this.deliver = previous?.deliver ?? new DeliverService(store);
    this.deliver.onReader = () => this.blocks.certification.demand.demandAllBlocks();
    if (this.deliver.hasReaders) this.blocks.certification.demand.demandAllBlocks();
    this.carriers = new CarrierWatch({
      ...dependencies,
      consensus: this.consensus,
      recentEnvelopeIds: this.blocks.duplicates.table,
      onBusy: port.scheduleTurn,
    });
    this.conflict = new ChainConflict(this, dependencies, port);
    this.catchUp = createCatchUp(this, this.#dependencies, port);
    this.admission = previous?.admission ?? new Admission(this.admissionDependencies());
  }

  // What each stage gets, and which calls its results lead to.

  admissionDependencies(): AdmissionDependencies {
    const { bulk, scanner, rows, signatureVerifiers, store, trace, onFatal } = this.#dependencies;
    return {
      sha256: (...parts) => bulk.sha256(...parts),
      scanner,
      rows,
      pool: this.pool,
      signatureVerifiers,
      sealIfDue: () => this.ownBatches.sealIfDue(),
      closedReason: () => {
        if (this.#port.isClosed()) return 'shutting-down';
        if (this.#options.self < 0) return 'not-a-consenter';
        if (this.conflict.number !== undefined) return 'recovering';
        return this.pool.isFull() ? 'pool-full' : undefined;
      },
      onAdmitted: () => {
        if (this.pool.openBatch.count > 0) this.#batchTimer.onAdmitted();
        this.#port.turn();
      },
      trace,
      onFatal,
      validateConfig: (envelope) => this.#proposedConfigs.checkFromClient(envelope),
      chain: {
        recentEnvelopeIds: this.blocks.duplicates.table,
        mayHave: (...search) => store.mayHave(...search),
        transaction: (envelopeId) => store.transaction(envelopeId),
        height: () => this.blocks.certification.certifiedHeight,
        mayReportDecided: () => !this.consensus.recovering,
        storedHeight: () => store.height,
        envelopes: (block, timeoutMs) => this.deliver.envelopes(block, timeoutMs),
      },
    };
  }

  #makeOwnBatches(): OwnBatches {
    const { epoch, bulk, metrics } = this.#dependencies;
    const { settings, sequence } = epoch.config;
    const own = { origin: this.#options.self, incarnation: this.#options.incarnation };
    const options = { ...this.#options, ...settings, undecidedBatchesMax: settings.window / 2 };
    return new OwnBatches(options, this.pool, this.gathering, {
      highestEffectiveNumber: () => this.blocks.state.highestNumberOf(own),
      encode: (number, unsealed, searchedHeight) => {
        const configSequence = settings.strictBlocks ? searchedHeight : sequence;
        return encodeBatch(bulk, epoch.id, { ...own, number, configSequence }, unsealed);
      },
      publish: (batch, isCertificateAwaited) => {
        if (isCertificateAwaited) this.blocks.certification.demand.demandOwnBlocks();
        metrics.count('batches');
        this.#batchTimer.onSealed(batch.reference);
        this.payload.publish(batch);
      },
    });
  }

  #makePayload(): PayloadStage {
    const { epoch } = this.#dependencies;
    const { self, poolBytesMax } = this.#options;
    const { settings, consenters, sequence, faultModel } = epoch.config;
    return new PayloadStage(
      {
        epoch: epoch.id,
        self,
        n: faultModel.n,
        faultModel,
        window: settings.window,
        configSequence: sequence,
        strictBlocks: settings.strictBlocks,
        batchEnvelopesMax: settings.batchEnvelopesMax,
        batchBytesMax: settings.batchBytesMax,
        verify: verifiersOf(settings),
        perOriginBytesMax: () => 2 * poolBytesMax(epoch.config),
        settledBytesMax: () => poolBytesMax(epoch.config) / 2,
      },
      {
        ...this.#dependencies,
        keys: consenters.map(({ key }) => key),
        equivocationDetector: this.peers.equivocationDetector,
        port: {
          onReady: (reference, isConfig) => {
            this.#batchTimer.onReady(reference);
            this.replica.input({ kind: 'ready', reference, isConfig });
          },
          onVotable: (reference, content) =>
            this.replica.input({ kind: 'votable', reference, content }),
          scheduleTurn: () => this.#port.scheduleTurn(),
          validateConfig: (envelope, vouchers) => {
            const rejection = this.#proposedConfigs.checkFromPeer(envelope, vouchers);
            return rejection?.isHazard ? 'hazard' : rejection?.code;
          },
          primary: () => this.consensus.primary,
          roundTicks: () => this.replica.roundTimer.roundTicks,
          attest: (attestation) => {
            this.replica.attest(attestation);
            this.#port.scheduleTurn();
          },
          canTakeEffect: (batch) => this.blocks.state.canTakeEffect(batch),
          canTakeEffectNext: (batch) => this.blocks.state.canTakeEffectNext(batch),
          highWatermark: () => this.consensus.lowWatermark + settings.window,
          lowestPeerSequence: () => this.peers.findSequenceCertifiedByAll(),
          isProposed: ({ digest }) => this.consensus.isProposed(digest),
          report: (code) => this.peers.reporter.reportSuspicion({ code }),
          ban: (origin, reason) => this.peers.ban(origin, reason),
        },
      },
    );
  }

  #makeReplica({ state, initialCheckpoint }: RestoredReplica): ReplicaRunner {
    const { epoch, bulk, signer } = this.#dependencies;
    const { protocol, board, config } = epoch;
    const context = codecContext(epoch, bulk);
    return new ReplicaRunner(state, this.#options.self, {
      ...this.#dependencies,
      protocol,
      context,
      board,
      quorum: config.faultModel.quorum,
      authenticator: protocol.createAuthenticator({
        context,
        quorum: config.faultModel.quorum,
        signer,
        keys: config.consenters.map(({ key }) => key),
        epochStart: initialCheckpoint,
        equivocationDetector: this.peers.equivocationDetector,
      }),
      port: {
        decide: (decision) => {
          this.blocks.addDecision(decision);
          this.#port.scheduleTurn();
        },
        fetch: (...wanted) => this.payload.fetch(...wanted),
        catchUp: (certificate, from) =>
          this.catchUp.start(certificate, from, this.blocks.stateAt(certificate.sequence)),
        onAttestation: (from, attestation) => this.payload.onAttestation(from, attestation),
        persist: (record) => this.journalCompactor.append(record),
        report: (suspicion) => this.peers.reporter.reportSuspicion(suspicion),
        turn: () => this.#port.turn(),
      },
    });
  }

  #makeBlocks(
    state: ChannelState,
    states: RecoveredState['states'],
    previous: BlocksStage | undefined,
  ): BlocksStage {
    const { crypto, epoch, journal } = this.#dependencies;
    const { settings, consenters, faultModel } = epoch.config;
    return new BlocksStage(
      { ...this.#options, ...faultModel, ...settings },
      {
        ...this.#dependencies,
        signatories: consenters,
        equivocationDetector: this.peers.equivocationDetector,
        validateConfig: (envelope, timeMs) => {
          const verdict = validateUpdate(crypto, epoch.configBlock, envelope, timeMs);
          return verdict.kind === 'rejected' ? verdict.code : undefined;
        },
        port: {
          getBatch: (digest) => this.payload.get(digest),
          onMissing: (references) => this.payload.fetch(references, this.peers.others, true),
          onAssembled: (sequence) => this.#onAssembled(sequence),
          onCertified: (sequence) => this.#onCertified(sequence),
          onAppended: (sequence) => this.#onAppended(sequence),
          // The core may then sign a checkpoint, whose state must be in the journal.
          onDurable: (sequence) =>
            journal.whenDurable(() => {
              this.replica.input({ kind: 'certified', sequence });
              this.#port.scheduleTurn();
            }),
          sendSignature: (to, frame) => this.peers.send(to, frameKinds.blockSignature, frame),
          sendDemand: (frame) => this.peers.sendDemand(this.peers.others, frame),
          onInvalidSignature: (peer) =>
            this.peers.ban(peer, `malformed-frame-${frameKinds.blockSignature}`),
          scheduleTurn: () => this.#port.scheduleTurn(),
          isRecovering: () => this.consensus.recovering,
          onConflict: (number) => this.conflict.report(number),
          waitForRepair: (number) => this.catchUp.repair.waitForRepair(number),
        },
      },
      state,
      states,
      previous,
    );
  }

  /** Appends a certified block from another orderer, which the caller has verified. */
  append(block: NewBlock): void {
    this.blocks.certification.append(block);
    this.deliver.notifySubscribers();
  }

  // Results of a decided sequence

  #onAssembled(assembled: AssembledSequence): boolean {
    const { sequence, height, tip, state, effective, rejection, isEpochEnd } = assembled;
    if (rejection !== undefined) this.ownBatches.onRejected(assembled.obsolete, rejection);
    const obsolete = this.payload.life.onOrdered(assembled);
    // Own batches are found by their numbers. So an obsolete one must be gone before another with its number counts.
    for (const withoutEffect of [assembled.stale, obsolete])
      if (withoutEffect.length > 0)
        this.admission.resubmitter.add(this.ownBatches.takeBack(withoutEffect));
    if (state !== '') this.journalCompactor.appendState(sequence);
    const isAwaited = this.ownBatches.onDecided(
      effective,
      assembled.hasDuplicates,
      assembled.block,
    );
    if (this.carriers.isBusy)
      for (const { digest } of effective.filter((each) => !assembled.stale.includes(each)))
        this.carriers.onDecided(this.payload.get(digest)!);
    // A batch that is stored here and was proposed without effect is in both lists.
    const dropped = assembled.obsolete.concat(obsolete);
    if (dropped.length > 0) this.#batchTimer.onDropped(dropped);
    if (isEpochEnd) this.epochHandover.schedule(height - 1);
    this.#dependencies.metrics.count('sequences');
    this.replica.input({
      kind: 'assembled',
      sequence,
      height,
      tip,
      state,
      effective,
      obsolete: dropped,
      isEpochEnd,
    });
    if (this.consensus.accepted === sequence) {
      this.gathering.begin({
        effective,
        hasWaitingBatches: this.payload.hasUnorderedBatches,
        primary: this.consensus.primary,
      });
    }
    // With readers, blocks are certified in order, and a client's block is in the ledger at its answer.
    return isAwaited && !this.deliver.hasReaders;
  }

  /** The duration of a sequence bounds how long returning clients are awaited. */
  noteSequenceInFlight(): void {
    const { accepted } = this.consensus;
    if (accepted > this.blocks.state.sequence) this.gathering.onSequenceInFlight(accepted);
  }

  #onProposalDue(): void {
    try {
      this.replica.input({ kind: 'proposal-due' });
      this.#port.scheduleTurn();
    } catch (error) {
      this.#port.onFatal(error as Error);
    }
  }

  #onCertified({ effective }: Assembly): void {
    this.ownBatches.onCertified(effective);
    this.#batchTimer.onAnswered(effective);
  }

  #onAppended({ sequence, height, effective }: Assembly): void {
    this.payload.life.onAppended(effective, sequence);
    this.ownBatches.onCertified(effective);
    this.advanceStatistics();
    // After a start, the sequences of the journal are certified again.
    if (height <= this.#heightAtStart) this.#batchTimer.onDropped(effective);
    else this.#batchTimer.onCertified(effective);
    this.deliver.notifySubscribers();
  }

  advanceStatistics(): void {
    const { metrics, store } = this.#dependencies;
    metrics.statistics.advance(store.height, this.consensus.view, this.pool.envelopes);
  }
}
