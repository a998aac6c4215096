/**
 * A channel during one epoch: creates the stages and connects them by plain calls. The calls that
 * one transaction takes, from the client's list to the readers:
 *
 * The orderer that the client submits to:
 *   1. `SubmissionQueue.submit`           admission/submission-queue.ts joins it with others
 *   2. `Admission.admit`                  admission/admission.ts       validates the envelopes
 *   3. `EnvelopePool.add`                 admission/envelope-pool.ts   adds them to the open batch
 *   4. `OwnBatches.sealOpenBatch`         admission/own-batches.ts     seals the batch when due
 *   5. `PayloadStage.publish`             payload/payload.ts           journals it, sends it to all
 *
 * Every other orderer:
 *   6. `PayloadStage.onPush`              payload/payload.ts           checks and journals it
 *
 * Every orderer:
 *   7. `BatchValidator.markValid`         payload/batch-validator.ts   reports the batch as ready
 *   8. `Consenter.input`                  consenter/consenter.ts       passes events to the core
 *   9. `step`                             consensus/step.ts            proposes, votes and decides
 *  10. `BlocksStage.addDecision`          blocks/blocks.ts             takes over the decision
 *  11. `Assembler.assembleNext`           blocks/assembler.ts          makes a block of it
 *  12. `Certifier.addBlock`               blocks/certifier.ts          signs the block
 *  13. `Certifier.onSignature`            blocks/certifier.ts          collects a quorum
 *  14. `ChainStore.append`                ledger/store/chain-store.ts  stores the certified block
 *  15. `OwnBatches.onCertified`           admission/own-batches.ts     responds to the client
 *  16. `DeliverService.notifySubscribers` deliver/deliver.ts           notifies readers
 *
 * Events are handled in turns: a burst from the transport, a completed journal write, a tick, or a
 * client's list. Each turn ends in `turn`, which does all work that has become possible.
 */
import type { EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import {
  checkProposedUpdate,
  type ProposalRejection,
} from '../../ledger/config/proposed-update.ts';
import { validateUpdate } from '../../ledger/config/update.ts';
import type { NewBlock } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { Admission, type AdmissionDependencies } from '../admission/admission.ts';
import { EnvelopePool } from '../admission/envelope-pool.ts';
import { OwnBatches } from '../admission/own-batches.ts';
import { type AssembledSequence, BlocksStage } from '../blocks/blocks.ts';
import { blocksPerResponseMax, signatureRequest } from '../blocks/certifier.ts';
import { ChannelState } from '../blocks/channel-state.ts';
import { CatchUp } from '../catch-up/catch-up.ts';
import { isVotedFor } from '../consensus/pbft/batch-pool.ts';
import type { CheckpointCertificate } from '../consensus/pbft/message.ts';
import type { Replica } from '../consensus/pbft/state.ts';
import { statusView } from '../consensus/pbft/status-view.ts';
import { isIdle } from '../consensus/pbft/step.ts';
import { type CodecContext, frameKinds } from '../consensus/pbft/wire/codec.ts';
import { MessageAuthenticator } from '../consensus/pbft/wire/message-authenticator.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { Trace } from '../consensus/trace.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { DeliverService } from '../deliver/deliver.ts';
import { codecContext, type Epoch } from '../epoch/epoch.ts';
import { EpochHandover } from '../epoch/epoch-handover.ts';
import { type Equivocation, EquivocationDetector } from '../evidence/equivocation.ts';
import { BatchTimer } from '../observability/batch-timer.ts';
import { ConsensusReporter } from '../observability/consensus-reporter.ts';
import { createTrace } from '../observability/epoch-trace.ts';
import { sealBatch } from '../payload/batch.ts';
import { PayloadStage } from '../payload/payload.ts';
import {
  createInitialCheckpoint,
  JournalCompactor,
  type RecoveredState,
  restoreReplica,
} from '../recovery/recovered-state.ts';
import { Consenter } from '../replica/replica-runner.ts';
import { LedgerClock } from '../runtime/ledger-clock.ts';
import type { PayloadRecord, PeerId, Receiver } from '../transport/transport.ts';
import type { Batch, UnsealedBatch } from '../types.ts';
import type { ChannelDependencies, NodeOptions } from './dependencies.ts';

/** How far the clocks of other orderers may be ahead of the local one, ms. */
const clockAheadMsMax = 2000;
const tickMsDefault = 10;

export class Channel implements Receiver {
  readonly epoch: Epoch;
  readonly config: ChannelConfig;
  readonly consensus: ConsensusStatus;
  readonly #options: NodeOptions;
  readonly #dependencies: ChannelDependencies;
  readonly #otherPeers: readonly ReplicaId[];
  readonly #clock: LedgerClock;
  readonly #pool: EnvelopePool;
  readonly #ownBatches: OwnBatches;
  readonly #payload: PayloadStage;
  readonly #consenter: Consenter;
  readonly #journalCompactor: JournalCompactor;
  readonly #blocks: BlocksStage;
  readonly #catchUp: CatchUp;
  readonly #codecContext: CodecContext;
  readonly #trace: Trace | undefined;
  readonly #reporter: ConsensusReporter;
  readonly #batchTimer: BatchTimer;
  readonly #heightAtStart: number;
  readonly #equivocationDetector: EquivocationDetector;
  readonly #epochHandover: EpochHandover;
  readonly admission: Admission;
  readonly deliver: DeliverService;
  #isTurnScheduled = false;
  #isClosed = false;
  #conflict: BlockNumber | undefined;

  /** `previous`: the channel in the previous epoch. Its clients and readers stay connected. */
  constructor(
    options: NodeOptions,
    dependencies: ChannelDependencies,
    recovered: RecoveredState,
    previous?: Channel,
  ) {
    const { epoch, bulk, journal, store } = dependencies;
    const { settings, consenters } = epoch.config;
    this.epoch = epoch;
    this.config = epoch.config;
    this.#options = options;
    this.#dependencies = dependencies;
    this.#otherPeers = [...consenters.keys()].filter((peer) => peer !== options.self);
    this.#clock = new LedgerClock(dependencies.clock);
    this.#codecContext = codecContext(epoch, bulk);
    this.#trace = createTrace(consenters, dependencies.log);
    this.#epochHandover = new EpochHandover(this.#trace);
    const initialState = ChannelState.initial(epoch);
    const initialCheckpoint = createInitialCheckpoint(initialState, bulk);
    const stable = recovered.stable?.state;
    const state = stable && ChannelState.decode(stable, consenters.length, settings.window);
    const replica = restoreReplica(
      this.#codecContext,
      epoch,
      options,
      recovered,
      initialCheckpoint,
      this.#trace,
    );

    // A batch may be proposed before the first tick.
    replica.clock = dependencies.clock();
    this.consensus = statusView(replica);

    this.#equivocationDetector = new EquivocationDetector(
      consenters.map(({ key }) => key),
      {
        onEquivocation: (equivocation) => this.#onEquivocation(equivocation),
        broadcast: (frame) => this.#broadcast(frameKinds.statement, frame),
      },
    );
    this.#journalCompactor = new JournalCompactor(epoch, journal, replica, {
      stateAt: (sequence) => this.#blocks.stateAt(sequence),
      beforeTrim: (sequence) => this.#payload.rewriteLiveBatches(sequence),
      afterTrim: (sequence) => this.#blocks.forgetStatesBelow(sequence + 1),
    });
    this.#reporter = new ConsensusReporter(consenters, this.consensus, dependencies);
    this.#heightAtStart = dependencies.store.height;
    this.#batchTimer = new BatchTimer(options.self, dependencies.metrics);
    this.#pool = new EnvelopePool(
      bulk,
      { ...settings, ...options, poolEnvelopesMax: settings.duplicateWindow },
      dependencies.clock,
    );
    this.#ownBatches = new OwnBatches(
      { ...options, ...settings, undecidedBatchesMax: settings.window / 2 },
      this.#pool,
      (number, unsealed) => this.#sealBatch(number, unsealed),
      (batch) => {
        this.#batchTimer.onSealed(batch.reference);
        this.#payload.publish(batch);
      },
    );
    this.#payload = this.#makePayload();
    this.#consenter = this.#makeConsenter(replica, initialCheckpoint);
    this.#blocks = this.#makeBlocks(state ?? initialState);
    this.#catchUp = this.#makeCatchUp();
    this.deliver = previous?.deliver ?? new DeliverService(store);
    this.admission = previous?.admission ?? new Admission(this.#admissionDependencies());
  }

  // Stages: what each gets, and which calls its results lead to.

  #makePayload(): PayloadStage {
    const { epoch, bulk, scanner, rows, bufferPool, journal, transport, signatureVerifiers } =
      this.#dependencies;
    const { self, poolBytesMax } = this.#options;
    const { settings, consenters, sequence } = epoch.config;
    return new PayloadStage(
      {
        epoch: epoch.id,
        self,
        ...epoch.config.faultModel,
        window: settings.window,
        configSequence: sequence,
        batchEnvelopesMax: settings.batchEnvelopesMax,
        batchBytesMax: settings.batchBytesMax,
        verify: settings.writers === 'anyone' ? 'none' : settings.verify,
        perOriginBytesMax: 2 * poolBytesMax,
        settledBytesMax: poolBytesMax / 2,
      },
      {
        bulk,
        scanner,
        rows,
        bufferPool,
        journal,
        transport,
        signatureVerifiers,
        keys: consenters.map(({ key }) => key),
        equivocationDetector: this.#equivocationDetector,
        trace: this.#trace,
        port: {
          onReady: (reference, isConfig) => {
            this.#batchTimer.onReady(reference);
            this.#consenter.input({ kind: 'ready', reference, isConfig });
            this.#scheduleTurn();
          },
          // The origin's clock may be ahead of the local one.
          validateConfig: (envelope) => {
            const rejection = this.#checkProposedConfig(envelope, clockAheadMsMax);
            return rejection?.isHazard ? 'hazard' : rejection?.code;
          },
          onFetched: () => this.#scheduleTurn(),
          attest: (attestation) => {
            this.#consenter.attest(attestation);
            this.#scheduleTurn();
          },
          canTakeEffect: (origin, boot, number) =>
            this.#blocks.state.canTakeEffect(origin, boot, number),
          canTakeEffectNext: (origin, boot, number) =>
            this.#blocks.state.canTakeEffectNext(origin, boot, number),
          highWatermark: () => this.#consenter.replica.lowWatermark + settings.window,
          lowestPeerSequence: () => this.#sequenceCertifiedByAll(),
          isVotedFor: (digest) => isVotedFor(this.#consenter.replica, digest),
          onWithdrawn: (reference) => this.#consenter.input({ kind: 'withdrawn', reference }),
          report: (code) => this.#reporter.reportSuspicion({ code }),
          ban: (origin, reason) => this.#ban(origin, reason),
        },
      },
    );
  }

  #makeConsenter(replica: Replica, initialCheckpoint: CheckpointCertificate): Consenter {
    const { transport, journal, signer } = this.#dependencies;
    const keys = this.config.consenters.map(({ key }) => key);
    return new Consenter(replica, this.#options.self, {
      context: this.#codecContext,
      transport,
      journal,
      authenticator: new MessageAuthenticator(
        { ...this.#codecContext, ...this.config.faultModel },
        signer,
        keys,
        initialCheckpoint,
        this.#equivocationDetector,
      ),
      trace: this.#trace,
      port: {
        decide: (decision) => {
          // Peers may wait for the COMMIT of this turn, which must not wait for the assembly.
          transport.flush();
          this.#blocks.addDecision(decision);
        },
        fetch: (...wanted) => this.#payload.fetch(...wanted),
        catchUp: (certificate, from) => this.#catchUp.start(certificate, from),
        onAttestation: (from, attestation) => this.#payload.onAttestation(from, attestation),
        beforePersist: (record) => this.#journalCompactor.beforePersist(record),
        report: (suspicion) => this.#reporter.reportSuspicion(suspicion),
        turn: () => this.turn(),
      },
    });
  }

  #makeBlocks(state: ChannelState): BlocksStage {
    const { bulk, bufferPool, store, signer, random, transport } = this.#dependencies;
    const { settings, consenters } = this.config;
    return new BlocksStage(
      { self: this.#options.self, ...this.config.faultModel, ...settings },
      {
        bulk,
        bufferPool,
        store,
        signer,
        signatories: consenters,
        equivocationDetector: this.#equivocationDetector,
        random,
        trace: this.#trace,
        validateConfig: (envelope, timeMs) => {
          const verdict = validateUpdate(
            this.#dependencies.crypto,
            this.epoch.configBlock,
            envelope,
            timeMs,
          );
          return verdict.kind === 'rejected' ? verdict.code : undefined;
        },
        port: {
          getBatch: (digest) => this.#payload.get(digest),
          onMissing: (references) => this.#payload.fetch(references, this.#otherPeers, true),
          onAssembled: (sequence) => this.#onAssembled(sequence),
          onCertified: (sequence) => this.#onCertified(sequence),
          onDurable: (sequence) => this.#consenter.input({ kind: 'certified', sequence }),
          sendSignature: (frame) => {
            this.#broadcast(frameKinds.blockSignature, frame);
            transport.flush();
          },
          isRecovering: () => this.#consenter.replica.recovering,
          onConflict: (number) => this.onConflict(number),
          waitForRepair: (number) => this.#catchUp.waitForRepair(number),
        },
      },
      state,
    );
  }

  #makeCatchUp(): CatchUp {
    const { crypto, configs, genesis, blockVerifier, store, transport, log } = this.#dependencies;
    return new CatchUp({
      context: { crypto, configs, genesis },
      blockVerifier,
      store,
      bufferPool: this.#dependencies.bufferPool,
      transport,
      peers: this.#otherPeers,
      log,
      trace: this.#trace,
      port: {
        stateAt: (sequence) => this.#blocks.stateAt(sequence),
        append: (block) => this.append(block),
        onInvalidBlocks: (peer) => {
          if (this.#conflict === undefined) this.#ban(peer, 'wrong-blocks');
        },
        onConflict: (number) => this.onConflict(number),
        onCaughtUp: (certificate, state) => {
          this.#onCaughtUp(certificate, state).catch((error) => {
            // The ledger may have been closed while it was being read.
            if (!this.#isClosed) throw error;
          });
        },
      },
    });
  }

  #admissionDependencies(): AdmissionDependencies {
    const { bulk, scanner, rows, signatureVerifiers, store } = this.#dependencies;
    return {
      sha256: (...parts) => bulk.sha256(...parts),
      scanner,
      rows,
      pool: this.#pool,
      signatureVerifiers,
      sealOpenBatch: () => this.#ownBatches.sealOpenBatch(),
      closedReason: () => {
        if (this.#isClosed) return 'shutting-down';
        if (this.#options.self < 0) return 'not-a-consenter';
        if (this.#conflict !== undefined) return 'recovering';
        return this.#pool.isFull() ? 'pool-full' : undefined;
      },
      onAdmitted: () => {
        if (this.#pool.openBatch.count > 0) this.#batchTimer.onAdmitted();
        this.turn();
      },
      trace: this.#trace,
      validateConfig: (envelope) => this.#checkProposedConfig(envelope, 0),
      chain: {
        recentEnvelopeIds: this.#blocks.duplicates.table,
        mayHave: (envelopeIds, count, maybe) => store.mayHave(envelopeIds, count, maybe),
        transaction: (envelopeId) => store.transaction(envelopeId),
        height: () => store.height,
        envelopes: (block, timeoutMs) => this.deliver.envelopes(block, timeoutMs),
      },
    };
  }

  /** Why a config envelope must not be ordered `aheadMs` from now; undefined if it may be. */
  #checkProposedConfig(envelope: Uint8Array, aheadMs: number): ProposalRejection | undefined {
    const timeMs = this.#clock.now(this.state.timeMs) + aheadMs;
    return checkProposedUpdate(this.#dependencies.crypto, this.epoch.configBlock, envelope, timeMs);
  }

  /** Restores the state from the ledger and the journal. Start the transport after it. */
  async start(recovered: RecoveredState): Promise<void> {
    const { store, log } = this.#dependencies;
    const { amnesiaCause, batches } = recovered;
    if (amnesiaCause !== undefined) {
      log({
        level: 'warn',
        message: 'recovering: votes may have been lost',
        why: amnesiaCause,
      });
      this.#journalCompactor.append({ kind: 'recovering' });
    }
    if (this.#blocks.state.chain.height > store.height) {
      // The ledger lost certified blocks. Fetch them before anything is assembled.
      log({ level: 'warn', message: 'the ledger lost its newest blocks', height: store.height });
      const { stableCheckpoint } = this.replica;
      this.#catchUp.start(
        stableCheckpoint,
        this.#otherPeers,
        this.#blocks.stateAt(stableCheckpoint.sequence),
      );
    } else {
      // Do not wait for a damaged block: it is fetched from other orderers once the transport runs.
      await Promise.race([this.#blocks.start(), this.#catchUp.firstDamage]);
    }
    // An observer does not validate batches, so it would keep them forever.
    for (const { bytes, sequence } of this.#options.self < 0 ? [] : batches)
      this.#payload.replay(bytes, sequence);
    this.#payload.resume();
  }

  /** Takes over the clients of the previous epoch and frees its batches. */
  takeOver(previous: Channel): void {
    this.admission.resume(this.#admissionDependencies());
    previous.#payload.clear();
  }

  /** The core's state. */
  get replica(): Readonly<Replica> {
    return this.#consenter.replica;
  }

  get state(): ChannelState {
    return this.#blocks.state;
  }

  get pool(): EnvelopePool {
    return this.#pool;
  }

  get genesis(): Uint8Array {
    return this.#dependencies.genesis;
  }

  /** Envelope IDs of the newest blocks, including decided ones → (block, index). */
  get duplicates(): EnvelopeIdTable {
    return this.#blocks.duplicates.table;
  }

  heightAt(sequence: number): number {
    return this.#blocks.heightAt(sequence);
  }

  /** In this epoch, this orderer has signed no block from this number on. */
  get signedHeight(): number {
    return this.#blocks.signedHeight;
  }

  /** The chains of the other orderers were read; see `HistoryCheck`. */
  endHistoryCheck(isOldCopy: boolean): void {
    this.#consenter.input({ kind: 'chains-checked', isOldCopy });
    this.#scheduleTurn();
  }

  /** This orderer votes no more in this epoch; see `OperatorRestart`. */
  abstain(): void {
    this.#consenter.input({ kind: 'abstain' });
    this.#scheduleTurn();
  }

  get isCatchingUp(): boolean {
    return this.#catchUp.isActive;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return (
      !isIdle(this.#consenter.replica) ||
      this.#payload.isBusy ||
      this.#blocks.isBusy ||
      this.#pool.openBatch.count > 0 ||
      this.#catchUp.isBusy ||
      this.#epochHandover.isBusy ||
      this.admission.isBusy
    );
  }

  // Callbacks of the transport.

  onConnection(peer: PeerId): void {
    this.#consenter.onConnection(peer);
  }

  onPayload(peer: PeerId, record: PayloadRecord): void {
    if (!this.#payload.onPush(peer, record)) this.#ban(peer, 'malformed-batch');
  }

  onProposal(peer: PeerId, bytes: Uint8Array): void {
    if (!this.#consenter.onProposal(peer, bytes)) this.#ban(peer, 'malformed-pre-prepare');
  }

  onRegister(peer: PeerId, register: number, bytes: Uint8Array): void {
    if (!this.#consenter.onRegister(peer, register, bytes)) this.#ban(peer, 'malformed-line');
  }

  onFrame(peer: PeerId, kind: number, bytes: Uint8Array): void {
    if (!this.#dispatchFrame(peer, kind, bytes)) this.#ban(peer, `malformed-frame-${kind}`);
  }

  #dispatchFrame(peer: PeerId, kind: number, bytes: Uint8Array): boolean {
    switch (kind) {
      case frameKinds.payloadRequest:
      case frameKinds.payloadResponse:
        return this.#payload.onFrame(peer, kind, bytes);
      case frameKinds.blockSignature:
        return this.#onBlockSignature(peer, bytes);
      case frameKinds.statement:
        return this.#equivocationDetector.onStatementFrame(peer, bytes);
      default:
        return (
          this.#catchUp.onFrame(peer, kind, bytes) ?? this.#consenter.onFrame(peer, kind, bytes)
        );
    }
  }

  /**
   * Ends a turn: seals the open batch if it is due, assembles and certifies blocks, requests
   * journal writes, and flushes the transport.
   */
  turn(): void {
    this.#isTurnScheduled = false;
    if (this.#isClosed) return;
    this.#ownBatches.sealIfDue();
    this.#blocks.advance();
    this.#journalCompactor.trim();
    this.#consenter.turn();
    this.#reporter.reportViewChanges();
    this.#dependencies.transport.flush();
    this.#dependencies.onTurnEnd();
  }

  /** Ends a turn soon, after an event outside of one. */
  #scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    queueMicrotask(() => {
      if (this.#isTurnScheduled) this.turn();
    });
  }

  /**
   * Called every tick while `isBusy`, and at longer intervals otherwise. `missedTicks`: number of
   * ticks by which the call is late.
   */
  tick(missedTicks: number): void {
    const { transport, clock, configs, store, journal } = this.#dependencies;
    const connected = this.config.consenters.map(
      (_, peer) => peer === this.#options.self || transport.isConnected(peer),
    );
    const diskTicks = Math.floor(journal.waitMs / (this.#options.tickMs ?? tickMsDefault));
    this.#consenter.input({ kind: 'tick', clock: clock(), missedTicks, connected, diskTicks });
    this.#payload.tick();
    this.#catchUp.tick();
    this.#equivocationDetector.tick();
    for (const frame of this.#blocks.tick()) this.#broadcast(frameKinds.blockSignature, frame);
    this.#pool.openBatch.ageTicks++;
    this.admission.tick();
    this.#advanceStatistics();
    this.turn();
    // The next config came with blocks from other orderers. End this epoch even if its remaining
    // sequences cannot be fetched: their holders may be gone.
    const { newest } = configs;
    if (newest.block > this.config.block) this.#epochHandover.schedule(newest.block);
    const nextConfigBlock = this.#epochHandover.tick(this.consensus, store.durableHeight);
    if (nextConfigBlock !== undefined && !this.#isClosed)
      this.#dependencies.onEpochEnd(nextConfigBlock);
  }

  /** Appends a certified block from another orderer, which the caller has verified. */
  append(block: NewBlock): void {
    this.#blocks.append(block);
    this.deliver.notifySubscribers();
  }

  // Sealing of own batches

  #sealBatch(number: number, unsealed: UnsealedBatch): Batch {
    const { epoch, bulk, bufferPool, signer, metrics } = this.#dependencies;
    const { self: origin, incarnation } = this.#options;
    metrics.count('batches');
    return sealBatch(
      bulk,
      epoch.id,
      { origin, incarnation, number, configSequence: epoch.config.sequence },
      unsealed,
      (bytes) => bufferPool.acquire(bytes),
      (name) => signer.sign(name),
    );
  }

  // Two histories

  /** The number of a certified block that is another one than that of the other orderers. */
  get conflict(): BlockNumber | undefined {
    return this.#conflict;
  }

  /**
   * Two quorums have signed different blocks with this number, because old copies of folders voted
   * again. This orderer takes no further part in the order, and continues to serve its blocks.
   */
  onConflict(number: BlockNumber): void {
    if (this.#conflict !== undefined) return;
    this.#conflict = number;
    this.#consenter.close();
    const { log } = this.#dependencies;
    log({
      level: 'error',
      message: 'conflicting chains: this orderer has another certified block than the others',
      number,
    });
    this.#collectEvidence(number).catch((error) => {
      if (!this.#isClosed) throw error;
    });
  }

  /** Compares the signatures in the ledger with those of the other orderers. */
  async #collectEvidence(number: BlockNumber): Promise<void> {
    // The chains may have separated earlier.
    const request = signatureRequest(Math.max(1, number + 1 - blocksPerResponseMax));
    for (const frame of await this.#blocks.readSignatures(request))
      this.#blocks.onSignature(this.#options.self, frame);
    this.#broadcast(frameKinds.blockSignature, request);
    this.#scheduleTurn();
  }

  // Results of a decided sequence

  #onAssembled(assembled: AssembledSequence): void {
    const { effective } = assembled;
    const superseded = this.#payload.onOrdered(effective);
    const dropped = [...assembled.obsolete, ...superseded];
    this.#payload.settle(dropped, assembled.sequence);
    this.#ownBatches.onDecided(effective, assembled.hasDuplicates);
    const { sequence, height, tip, state, rejection, isEpochEnd } = assembled;
    if (rejection !== undefined) this.#ownBatches.onRejected(dropped, rejection);
    this.#ownBatches.onWithdrawn(dropped);
    this.#batchTimer.onDropped(dropped);
    if (isEpochEnd) this.#epochHandover.schedule(height - 1);
    this.#dependencies.metrics.count('sequences');
    this.#consenter.input({
      kind: 'assembled',
      sequence,
      height,
      tip,
      state,
      effective,
      obsolete: dropped,
      isEpochEnd,
    });
  }

  #onCertified({ sequence, height, effective }: AssembledSequence): void {
    this.#payload.settle(effective, sequence);
    this.#ownBatches.onCertified(effective);
    this.#advanceStatistics();
    // After a start, the sequences of the journal are certified again.
    if (height <= this.#heightAtStart) this.#batchTimer.onDropped(effective);
    else this.#batchTimer.onCertified(effective);
    this.deliver.notifySubscribers();
  }

  #advanceStatistics(): void {
    const { metrics, store } = this.#dependencies;
    metrics.statistics.advance(store.height, this.replica.view, this.#pool.envelopes);
  }

  #onBlockSignature(peer: PeerId, frame: Uint8Array): boolean {
    const outcome = this.#blocks.onSignature(peer, frame);
    if (outcome === 'request') {
      const request = Uint8Array.from(frame);
      this.#catchUp.serve(peer, frameKinds.blockSignature, () =>
        this.#blocks.readSignatures(request),
      );
    }
    return outcome !== 'malformed';
  }

  /**
   * The highest sequence that all other orderers have certified. At least the low watermark, since
   * an orderer below it catches up by state transfer.
   */
  #sequenceCertifiedByAll(): number {
    const { lowWatermark, peers } = this.#consenter.replica;
    const certified = this.#otherPeers.map((peer) => peers[peer]?.status?.certified ?? 0);
    return Math.max(lowWatermark, Math.min(...certified));
  }

  async #onCaughtUp(certificate: CheckpointCertificate, state: Uint8Array): Promise<void> {
    const { log } = this.#dependencies;
    log({ level: 'info', message: 'caught up', height: certificate.height });
    const isValid = await this.#blocks.installState(certificate, state);
    if (!isValid || this.#isClosed) return;
    const dropped = this.#payload.findObsolete();
    this.#ownBatches.onStateTransfer(({ origin, incarnation, number }) =>
      this.state.canTakeEffect(origin, incarnation, number),
    );
    this.#payload.settle(dropped, certificate.sequence);
    const { lastConfigBlock } = this.state.chain;
    const isEpochEnd = lastConfigBlock > this.config.block;
    if (isEpochEnd) this.#epochHandover.schedule(lastConfigBlock);
    this.#consenter.input({ kind: 'caught-up', certificate, obsolete: dropped, isEpochEnd });
    this.#scheduleTurn();
  }

  // Other orderers

  #broadcast(kind: number, bytes: Uint8Array): void {
    for (const peer of this.#otherPeers) this.#dependencies.transport.send(peer, kind, bytes);
  }

  #onEquivocation(equivocation: Equivocation): void {
    this.#reporter.reportSuspicion({
      code: `contradicting-${equivocation.kind}`,
      replica: equivocation.orderer,
    });
    this.#dependencies.onEquivocation(equivocation);
  }

  /** Reports and disconnects a peer that violated the protocol. */
  #ban(peer: PeerId, reason: string): void {
    this.#reporter.reportSuspicion({ code: reason, replica: peer });
    this.#dependencies.transport.ban(peer, reason);
  }

  /** Ends this epoch. Clients wait until the next one takes over. */
  retire(): void {
    this.admission.pause();
    this.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#blocks.close();
    this.#catchUp.close();
    this.#consenter.close();
  }
}
