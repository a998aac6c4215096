/**
 * Creates the stages of a channel for one epoch, and connects them.
 *
 * A transaction passes five stages: admission, payload, the replica with the protocol, blocks and delivery. They need
 * each other in both directions. For example, the replica asks the payload stage for a batch, and the payload stage
 * tells the replica when it has one. If they imported each other, none could be read or tested alone. So a stage never
 * calls another one directly. It calls its *port*, a few functions that it declares itself, and the `#make…` methods
 * below say where each call leads. A port looks its target up when it is called, so it may name a stage that is made later.
 *
 * The price is that no other file shows the whole way of a transaction. This is that way, with `wait=certified`.
 *
 * At the orderer that the client submits to, its *origin*:
 *   1. `handleSubmit`              api/rest/routes/submit.ts      makes a list of envelopes of the request
 *   2. `ChannelApi`                api-adapter/api-adapter.ts     gets that list. If the channel runs in another thread,
 *                                                                 `host/channels/channel-proxy.ts` carries it there
 *   3. `SubmissionQueue.submit`    admission/submission-queue.ts  joins it with the lists of other clients
 *   4. `Admission.admit`           admission/admission.ts         validates the envelopes, and adds them to the open batch
 *   5. `OwnBatches.sealIfDue`      admission/own-batches.ts       seals the batch
 *   6. `demandOwnBlocks`           blocks/signature-demand.ts     tells the others that a certificate is awaited here
 *   7. `PayloadStage.publish`      payload/payload.ts             signs the batch, sends it to all, and journals it
 *
 * At every orderer:
 *   8. `BatchReceiver.onPush`      payload/batch-receiver.ts      checks and journals the batch, unless it is its own
 *   9. `BatchLife.begin`           payload/batch-life.ts          validates it, and reports it to the protocol as ready
 *
 * Agreement. `replica/replica-runner.ts` passes each message to `consensus/pbft/step.ts`, and executes the effects:
 *  10. `propose`                   consensus/pbft/pre-prepare.ts  the primary sends a proposal that names the batch
 *  11. `prepare`                   consensus/pbft/prepare.ts      each orderer journals its vote for the proposal
 *  12. `DurableActions`            replica/durable-actions.ts     sends the vote when it is on disk, with the batch
 *  13. `runPhases`                 consensus/pbft/advance.ts      decides if all vote alike, or else after a second round
 *
 * At every orderer, in the next turn (`channel.ts`):
 *  14. `Assembler.assembleNext`    blocks/assembler.ts            makes a block of the decision
 *  15. `BlockSigner.signUrgent`    blocks/block-signer.ts         signs it, and sends the signature to the origin
 *
 * At the origin, and a few ticks later at the others:
 *  16. `Certifier.tryCertify`      blocks/certifier.ts            verifies a quorum of signatures: the certificate
 *  17. `Certification.advance`     blocks/certification.ts        appends the block to the ledger, unless an earlier one
 *                                                                 lacks its certificate. It reports the certificate anyway
 *
 * At the origin:
 *  18. `OwnBatches.onCertified`    admission/own-batches.ts       advances the `PendingBatch` for which the client waits
 *  19. `Answers.answer`            admission/answers.ts           resolves the promise of step 3. Steps 2 and 1 make the
 *                                                                 response of its result
 *
 * If the key is in a device, steps 7 and 15 end in a later turn (`signing/signing-queue.ts`).
 */

import { Admission } from '../admission/admission.ts';
import { CarrierWatch } from '../admission/carrier-watch.ts';
import type { AdmissionDependencies } from '../admission/dependencies.ts';
import { EnvelopePool } from '../admission/envelope-pool.ts';
import { Gathering } from '../admission/gathering.ts';
import { OwnBatches } from '../admission/own-batches.ts';
import { configValidatorOf } from '../blocks/assembler.ts';
import { BlocksStage } from '../blocks/blocks.ts';
import { CatchUp } from '../catch-up/catch-up.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import { DeliverService } from '../deliver/deliver.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import { codecContext } from '../epoch/epoch.ts';
import { EpochHandover } from '../epoch/epoch-handover.ts';
import { BatchTimer } from '../observability/batch-timer.ts';
import { createTrace } from '../observability/epoch-trace.ts';
import { encodeBatch } from '../payload/batch.ts';
import { BatchBuffer } from '../payload/batch-buffer.ts';
import { verifiersOf } from '../payload/batch-verifier.ts';
import { configSequenceField } from '../payload/earlier-versions.ts';
import { PayloadStage } from '../payload/payload.ts';
import type { RecoveredState } from '../recovery/journal-replay.ts';
import { JournalCompactor } from '../replica/journal-compactor.ts';
import { ReplicaRunner } from '../replica/replica-runner.ts';
import { SigningQueue } from '../signing/signing-queue.ts';
import { ChainConflict } from './chain-conflict.ts';
import type { ChannelDependencies, NodeOptions, TurnPort } from './dependencies.ts';
import { Outcomes } from './outcomes.ts';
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
  /** The messages of the protocol have their own queue, so that a view change does not wait for batches and blocks. */
  readonly signing: Readonly<Record<'chain' | 'messages', SigningQueue>>;
  // These are not on the way of a transaction.
  readonly consensus: ConsensusStatus;
  readonly carriers: CarrierWatch;
  readonly journalCompactor: JournalCompactor;
  readonly catchUp: CatchUp;
  readonly peers: Peers;
  readonly conflict: ChainConflict;
  readonly epochHandover: EpochHandover;
  readonly outcomes: Outcomes;
  readonly batchTimer: BatchTimer;
  readonly options: NodeOptions;
  readonly dependencies: ChannelDependencies;
  readonly port: TurnPort;
  readonly #proposedConfigs: ProposedConfigs;

  /**
   * A new config may change the members and every limit, so each epoch gets new stages. But clients that wait, and readers
   * of the chain, must not notice that. So admission and delivery are taken over from the `previous` stages.
   */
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
    this.options = options;
    this.dependencies = { ...dependencies, trace, onFatal: port.onFatal };
    this.port = port;
    this.batchTimer = new BatchTimer(options.self, dependencies.metrics);
    this.consensus = epoch.protocol.status(restored.state);
    this.peers = new Peers(this.consensus, dependencies);
    this.#proposedConfigs = new ProposedConfigs(dependencies, () => this.blocks.state.timeMs);
    this.outcomes = new Outcomes(this);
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
        // A block has at least one whole batch, so a large batch makes a block above the preferred size. A limit of the
        // disk is computed from that size (`pruning/disk-budget.ts`), so with pruning, batches keep to it as well.
        batchBytesPreferred:
          settings.pruning === 'allowed' ? settings.blockBytesPreferred : undefined,
        poolBytesMax: () => options.poolBytesMax(epoch.config),
        poolEnvelopesMax: settings.duplicateWindow,
      },
      dependencies.clock,
    );
    this.gathering = new Gathering({ ...options, n: consenters.length }, dependencies.timers, {
      onBatchDue: () => {
        if (this.pool.openBatch.count > 0) port.scheduleTurn();
      },
      onProposalDue: () => this.#onProposalDue(),
    });
    this.signing = { chain: this.#makeSigningQueue(), messages: this.#makeSigningQueue() };
    this.ownBatches = this.#makeOwnBatches();
    this.payload = this.#makePayload();
    this.replica = this.#makeReplica(restored);
    this.blocks = this.#makeBlocks(restored, recovered, previous);
    this.deliver = previous?.deliver ?? new DeliverService(store);
    this.deliver.onReader = () => this.blocks.certification.demand.demandAllBlocks();
    if (this.deliver.hasReaders) this.blocks.certification.demand.demandAllBlocks();
    this.carriers = new CarrierWatch({
      ...dependencies,
      consensus: this.consensus,
      chain: this.admissionDependencies().chain,
      onBusy: port.scheduleTurn,
    });
    this.conflict = new ChainConflict(this);
    this.catchUp = this.#makeCatchUp();
    this.admission = previous?.admission ?? new Admission(this.admissionDependencies());
  }

  // What each stage gets, and which calls its results lead to.

  admissionDependencies(): AdmissionDependencies {
    const { bulk, scanner, rows, signatureVerifiers, store, trace, onFatal } = this.dependencies;
    return {
      sha256: (...parts) => bulk.sha256(...parts),
      scanner,
      rows,
      pool: this.pool,
      signatureVerifiers,
      sealIfDue: () => this.ownBatches.sealIfDue(),
      closedReason: () => {
        if (this.port.isClosed()) return 'shutting-down';
        if (this.options.self < 0) return 'not-a-consenter';
        if (this.conflict.number !== undefined) return 'recovering';
        return this.pool.isFull() ? 'pool-full' : undefined;
      },
      runTurn: () => {
        if (this.pool.openBatch.count > 0) this.batchTimer.onAdmitted();
        this.port.turn();
      },
      trace,
      onFatal,
      validateConfig: (envelope) =>
        this.#proposedConfigs.checkFromClient(envelope, this.peers.others),
      chain: {
        recentEnvelopeIds: this.blocks.duplicates.table,
        mayHave: (...search) => store.mayHave(...search),
        transaction: (envelopeId) => store.transaction(envelopeId),
        height: () => this.blocks.certification.certifiedHeight,
        mayReportDecided: () => !this.consensus.recovering,
        storedHeight: () => store.height,
        firstSearchable: () => this.blocks.firstSearchable,
        isPruned: (block) => block < store.oldest,
        envelopes: (block, timeoutMs) => this.deliver.envelopes(block, timeoutMs),
      },
    };
  }

  #makeSigningQueue(): SigningQueue {
    return new SigningQueue(this.dependencies.signer, {
      onLateSignatures: () => {
        this.blocks.certification.onOwnSignatures();
        this.port.scheduleTurn();
      },
      onFatal: this.port.onFatal,
    });
  }

  #makeOwnBatches(): OwnBatches {
    const { epoch, bulk, metrics } = this.dependencies;
    const { settings, sequence } = epoch.config;
    const own = { origin: this.options.self, incarnation: this.options.incarnation };
    const options = { ...this.options, ...settings, undecidedBatchesMax: settings.window / 2 };
    const headRules = { strictBlocks: settings.strictBlocks, configSequence: sequence };
    return new OwnBatches(options, this.pool, this.gathering, {
      highestEffectiveNumber: () => this.blocks.state.highestNumberOf(own),
      isPublishing: () => this.payload.isPublishing,
      encode: (number, unsealed, searchedHeight) => {
        const configSequence = configSequenceField(headRules, searchedHeight);
        return encodeBatch(bulk, epoch.id, { ...own, number, configSequence }, unsealed);
      },
      publish: (batch, isCertificateAwaited) => {
        if (isCertificateAwaited) this.blocks.certification.demand.demandOwnBlocks();
        metrics.count('batches');
        this.batchTimer.onSealed(batch.reference);
        this.payload.publish(batch);
      },
    });
  }

  #makePayload(): PayloadStage {
    const { epoch } = this.dependencies;
    const { self, poolBytesMax } = this.options;
    const { settings, consenters, sequence, faultModel } = epoch.config;
    return new PayloadStage(
      {
        ...settings,
        epoch: epoch.id,
        self,
        n: faultModel.n,
        faultModel,
        configSequence: sequence,
        verify: verifiersOf(settings),
        perOriginBytesMax: () => 2 * poolBytesMax(epoch.config),
        settledBytesMax: () => poolBytesMax(epoch.config) / 2,
      },
      {
        ...this.dependencies,
        signing: this.signing.chain,
        keys: consenters.map(({ key }) => key),
        equivocationDetector: this.peers.equivocationDetector,
        port: {
          onReady: (reference, isConfig) => {
            this.batchTimer.onReady(reference);
            this.replica.input({ kind: 'ready', reference, isConfig });
          },
          onVotable: (reference, content) =>
            this.replica.input({ kind: 'votable', reference, content }),
          onSent: ({ number }) => this.pool.markSent(number),
          scheduleTurn: this.port.scheduleTurn,
          validateConfig: (envelope, vouchers) => {
            const rejection = this.#proposedConfigs.checkFromPeer(envelope, vouchers);
            return rejection?.isHazard ? 'hazard' : rejection?.code;
          },
          primary: () => this.consensus.primary,
          roundTicks: () => this.replica.roundTimer.roundTicks,
          attest: (attestation) => {
            this.replica.attest(attestation);
            this.port.scheduleTurn();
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
    const { epoch, bulk } = this.dependencies;
    const { protocol, board, config } = epoch;
    const context = codecContext(epoch, bulk);
    return new ReplicaRunner(state, this.options.self, {
      ...this.dependencies,
      protocol,
      context,
      board,
      quorum: config.faultModel.quorum,
      signing: this.signing.messages,
      authenticator: protocol.createAuthenticator({
        context,
        quorum: config.faultModel.quorum,
        keys: config.consenters.map(({ key }) => key),
        epochStart: initialCheckpoint,
        equivocationDetector: this.peers.equivocationDetector,
      }),
      port: {
        decide: (decision) => {
          this.blocks.addDecision(decision);
          this.port.scheduleTurn();
        },
        fetch: (...wanted) => this.payload.fetch(...wanted),
        catchUp: (certificate, from) =>
          this.catchUp.start(certificate, from, this.blocks.stateAt(certificate.sequence)),
        onAttestation: (from, attestation) => this.payload.onAttestation(from, attestation),
        persist: (record) => this.journalCompactor.append(record),
        report: (suspicion) => this.peers.reporter.reportSuspicion(suspicion),
        onStatus: () => this.peers.reporter.reportChanges(),
        turn: this.port.turn,
      },
    });
  }

  #makeBlocks(restored: RestoredReplica, { states }: RecoveredState, previous?: Stages) {
    const { crypto, epoch } = this.dependencies;
    const { settings, consenters, faultModel } = epoch.config;
    const { outcomes } = this;
    return new BlocksStage(
      { ...this.options, ...faultModel, ...settings },
      {
        ...this.dependencies,
        signing: this.signing.chain,
        signatories: consenters,
        equivocationDetector: this.peers.equivocationDetector,
        validateConfig: configValidatorOf(crypto, epoch.configBlock),
        port: {
          getBatch: (digest) => this.payload.get(digest),
          onMissing: (references) => this.payload.fetch(references, [], true),
          onAssembled: (sequence) => outcomes.onAssembled(sequence),
          onCertified: (sequence) => outcomes.onCertified(sequence),
          onAppended: (sequence) => outcomes.onAppended(sequence),
          onDurable: (sequence) => outcomes.onDurable(sequence),
          sendSignature: (to, frame) => this.peers.send(to, frameKinds.blockSignature, frame),
          sendDemand: (frame) => this.peers.sendDemand(this.peers.others, frame),
          onInvalidSignature: (peer) =>
            this.peers.ban(peer, `malformed-frame-${frameKinds.blockSignature}`),
          scheduleTurn: this.port.scheduleTurn,
          isRecovering: () => this.consensus.recovering,
          onConflict: (number) => this.conflict.report(number),
          waitForRepair: (number) => this.catchUp.repair.waitForRepair(number),
        },
      },
      restored.channelState,
      states,
      previous?.blocks,
    );
  }

  #makeCatchUp(): CatchUp {
    const { blocks, conflict, outcomes, peers } = this;
    return new CatchUp({
      ...this.dependencies,
      peers: peers.others,
      port: {
        stateAt: (sequence) => blocks.stateAt(sequence),
        append: (block) => outcomes.append(block),
        mustWait: this.dependencies.isEpochInDoubt,
        onInvalidBlocks: (peer) => {
          if (conflict.number === undefined) peers.ban(peer, 'wrong-blocks');
        },
        onConflict: (number) => conflict.report(number),
        onCaughtUp: (...target) => void outcomes.onCaughtUp(...target).catch(this.port.onFatal),
      },
    });
  }

  #onProposalDue(): void {
    try {
      this.replica.input({ kind: 'proposal-due' });
      this.port.scheduleTurn();
    } catch (error) {
      this.port.onFatal(error as Error);
    }
  }

  advanceStatistics(): void {
    const { metrics, store } = this.dependencies;
    metrics.statistics.advance(store.height, this.consensus.view, this.pool.envelopes);
  }
}
