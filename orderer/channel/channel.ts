/**
 * A channel during one epoch. It passes events to its stages, and `stages.ts` shows the way of a transaction through
 * those. An event is a burst of messages from the transport, a client's list, a completed journal write, a signature
 * from a device, or a tick. Each ends in `turn`, which does the work that it has made possible: advance, seal, write,
 * flush.
 */

import type { EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { Admission } from '../admission/admission.ts';
import type { CarrierWatch } from '../admission/carrier-watch.ts';
import type { EnvelopePool } from '../admission/envelope-pool.ts';
import type { DecidedBlock } from '../blocks/assembler.ts';
import type { ChannelState } from '../blocks/channel-state.ts';
import { readSignatures } from '../blocks/signature-frames.ts';
import type { ConsensusStatus, PeerStatus } from '../consensus/status.ts';
import type { Digest } from '../consensus/types.ts';
import type { DeliverService } from '../deliver/deliver.ts';
import { ReadIndex } from '../deliver/read-index.ts';
import { frameKinds, logFrameKind } from '../encoding/frame-kinds.ts';
import type { Epoch } from '../epoch/epoch.ts';
import type { Batch } from '../payload/batch.ts';
import type { RecoveredState } from '../recovery/journal-replay.ts';
import type { Services } from '../services/services.ts';
import type { OrdererSigner } from '../signing/orderer-signer.ts';
import type { PayloadRecord, PeerId, Receiver, Transport } from '../transport/transport.ts';
import type { ChannelDependencies, NodeOptions } from './dependencies.ts';
import { Stages } from './stages.ts';
import { needsTicks, tickStages } from './ticks.ts';

/** For how many view timeouts an undecided batch keeps blocks from being pruned. */
const keepingTimeouts = 16;

export class Channel implements Receiver {
  readonly epoch: Epoch;
  readonly config: ChannelConfig;
  readonly genesis: Uint8Array;
  readonly signer: OrdererSigner;
  readonly transport: Transport;
  readonly consensus: ConsensusStatus;
  readonly admission: Admission;
  readonly carriers: CarrierWatch;
  readonly pool: EnvelopePool;
  readonly deliver: DeliverService;
  readonly readIndex: ReadIndex;
  readonly #stages: Stages;
  readonly #dependencies: ChannelDependencies;
  /** By peer: its last status before its connection ended. */
  readonly #outdatedStatuses: (PeerStatus | undefined)[] = [];
  #isTurnScheduled = false;
  #isClosed = false;

  /** `previous`: the channel in the previous epoch. Its clients and readers stay connected. */
  constructor(
    options: NodeOptions,
    dependencies: ChannelDependencies,
    recovered: RecoveredState,
    previous?: Channel,
  ) {
    const port = {
      turn: () => this.turn(),
      scheduleTurn: () => this.#scheduleTurn(),
      isClosed: () => this.#isClosed,
      onFatal: (error: Error) => this.#fail(error),
    };
    const previousStages = previous === undefined ? undefined : previous.#stages;
    this.#stages = new Stages(options, dependencies, port, recovered, previousStages);
    this.#dependencies = dependencies;
    this.epoch = dependencies.epoch;
    this.config = dependencies.epoch.config;
    this.genesis = dependencies.genesis;
    this.signer = dependencies.signer;
    this.transport = dependencies.transport;
    this.consensus = this.#stages.consensus;
    this.admission = this.#stages.admission;
    this.carriers = this.#stages.carriers;
    this.pool = this.#stages.pool;
    this.deliver = this.#stages.deliver;
    this.readIndex = new ReadIndex(this, {
      ...dependencies,
      askForStatus: (peer) => this.#stages.replica.input({ kind: 'ask-for-status', peer }),
    });
  }

  /** Does all the work that the events since the last turn have made possible. */
  turn(): void {
    const { ownBatches, gathering, payload, blocks, journalCompactor, replica } = this.#stages;
    this.#isTurnScheduled = false;
    if (this.#isClosed) return;
    try {
      // Advance: decisions become blocks, blocks get their certificates, and batches that wait for a link are sent.
      if (!this.#dependencies.isEpochInDoubt()) blocks.advance();
      payload.server.sendWaiting();
      payload.sender.advance();

      // `Gathering` measures how long sequences take, because it waits for clients a multiple of that time.
      const { accepted } = this.consensus;
      if (accepted > blocks.state.sequence) gathering.onSequenceInFlight(accepted);

      // Seal. This follows the decisions, because the open batch may wait for that of the previous batch.
      ownBatches.sealIfDue();

      // Write: all votes of this turn share one durable write, whose completion causes a further turn. A batch
      // starts no write. It becomes durable with the next vote.
      journalCompactor.trim();
      replica.requestWrite();

      // Flush: each peer that was sent anything in this turn is woken once.
      this.transport.flush();

      this.#dependencies.onTurnEnd();
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  /** For an event whose source calls no `turn`. Several such events share the turn. */
  #scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    // `queueMicrotask` would create an async resource each time.
    void Promise.resolve().then(this.#takeScheduledTurn);
  }

  readonly #takeScheduledTurn = (): void => {
    if (this.#isTurnScheduled) this.turn();
  };

  // Events. The transport ends each burst of its calls with `turn`.

  onConnection(peer: PeerId, isUp: boolean): void {
    if (!isUp) this.#outdatedStatuses[peer] = this.consensus.peers[peer]?.status;
    const { replica, blocks, peers } = this.#stages;
    peers.onConnection(peer, isUp);
    replica.onConnection(peer);
    blocks.certification.demand.onConnection(peer);
    if (isUp) peers.sendDemand([peer], blocks.certification.demand.encode());
  }

  onPayload(peer: PeerId, record: PayloadRecord): void {
    const { payload, peers } = this.#stages;
    if (!payload.receiver.onPush(peer, record)) peers.ban(peer, 'malformed-batch');
  }

  onProposal(peer: PeerId, bytes: Uint8Array): void {
    const { replica, peers } = this.#stages;
    if (!replica.onProposal(peer, bytes)) peers.ban(peer, 'malformed-pre-prepare');
  }

  onRegister(peer: PeerId, register: number, bytes: Uint8Array): void {
    const { replica, peers } = this.#stages;
    if (!replica.onRegister(peer, register, bytes)) peers.ban(peer, 'malformed-line');
  }

  onFrame(peer: PeerId, kind: number, bytes: Uint8Array): void {
    const isWellFormed =
      this.readIndex.onFrame(peer, kind, bytes) ?? this.#dispatchFrame(peer, kind, bytes);
    if (!isWellFormed) this.#stages.peers.ban(peer, `malformed-frame-${kind}`);
  }

  /** Passes a frame to the stage that handles its kind. False if no correct orderer would send it. */
  #dispatchFrame(peer: PeerId, kind: number, bytes: Uint8Array): boolean {
    const { payload, blocks, peers, catchUp, replica } = this.#stages;
    const { store, epoch, onLogFrame, onSummaryFrame } = this.#dependencies;
    switch (kind) {
      case frameKinds.payloadRequest:
      case frameKinds.payloadResponse:
        return payload.onFrame(peer, kind, bytes);
      case frameKinds.blockSignature: {
        const outcome = blocks.certification.onSignature(peer, bytes);
        // The peer lacks the certificate of a block that is in this ledger.
        if (outcome === 'request') {
          const request = Uint8Array.from(bytes);
          catchUp.serve(peer, kind, () => readSignatures(request, store, epoch.config.consenters));
        }
        return outcome !== 'malformed';
      }
      case frameKinds.signatureDemand:
        return blocks.certification.demand.onFrame(peer, bytes);
      case frameKinds.echo:
        return replica.roundTimer.onFrame(peer, bytes);
      case frameKinds.statement:
        return peers.equivocationDetector.onStatementFrame(peer, bytes);
      case logFrameKind:
        return onLogFrame(peer, bytes);
      case frameKinds.summary:
        return onSummaryFrame(peer, bytes);
      default:
        // Catch-up returns undefined for a kind that is not its own. All remaining kinds are the protocol's.
        return catchUp.onFrame(peer, kind, bytes) ?? replica.onFrame(peer, kind, bytes);
    }
  }

  /** Called every tick while `isBusy`, and at longer intervals otherwise. It is late by `missedTicks`. */
  tick(missedTicks: number): void {
    const { epochHandover, peers } = this.#stages;
    const { configs, store, onEpochEnd } = this.#dependencies;
    tickStages(this.#stages, missedTicks);
    if (!this.#isClosed) peers.reporter.reportChanges();
    this.turn();
    // The next config came with blocks from other orderers. End this epoch even if its remaining
    // sequences cannot be fetched: their holders may be gone.
    if (configs.newest.block > this.config.block) epochHandover.schedule(configs.newest.block);
    const nextConfigBlock = epochHandover.tick(this.consensus, store.durableHeight);
    if (nextConfigBlock !== undefined && !this.#isClosed) onEpochEnd(nextConfigBlock);
  }

  get isBusy(): boolean {
    return needsTicks(this.#stages);
  }

  // The beginning and the end of the epoch.

  /** Restores the state from the ledger and the journal. Start the transport after it. */
  async start(recovered: RecoveredState): Promise<void> {
    const { journalCompactor, blocks, catchUp, peers, payload } = this.#stages;
    const { store, log } = this.#dependencies;
    const { amnesiaCause, batches } = recovered;
    if (amnesiaCause !== undefined) {
      log({
        level: 'warn',
        message: 'recovering: votes may have been lost',
        why: amnesiaCause,
      });
      journalCompactor.append({ kind: 'recovering' });
    }
    // Only after that record, which must be the first of a new journal.
    journalCompactor.markVersionGate();
    if (blocks.state.chain.height > store.height) {
      // The ledger lost certified blocks. Fetch them before anything is assembled.
      log({ level: 'warn', message: 'the ledger lost its newest blocks', height: store.height });
      const { stableCheckpoint } = this.consensus;
      catchUp.start(stableCheckpoint, peers.others, blocks.stateAt(stableCheckpoint.sequence));
    } else {
      // Do not wait for a damaged block: it is fetched from other orderers once the transport runs.
      await Promise.race([blocks.start(), catchUp.repair.firstWait]);
    }
    // An observer does not validate batches, so it would keep them forever.
    for (const { bytes, sequence } of this.consensus.self < 0 ? [] : batches)
      payload.receiver.replay(bytes, sequence);
    payload.resume();
  }

  /** A damaged block without which this orderer assembles no blocks. */
  get awaitedBlock(): number | undefined {
    return this.#stages.catchUp.repair.awaitedBlock;
  }

  /**
   * The first block that must not be pruned, because an own batch may turn stale. Its envelopes would then be given up
   * (`admission/resubmission.ts`), and a faulty primary could cause that with a flood of blocks. That takes it at most a few view
   * timeouts. An orderer that is cut off for longer keeps the limit of its disk instead.
   */
  get firstBlockToSearch(): number {
    const waitMsMax = keepingTimeouts * this.consensus.timeoutTicks * this.#stages.options.tickMs;
    return this.admission.firstBlockToSearch(this.#dependencies.clock() - waitMsMax);
  }

  /** See `BlocksStage.lacksSummary`. */
  get lacksSummary(): boolean {
    return this.#stages.blocks.lacksSummary;
  }

  /** Takes over the clients of the previous epoch and frees its batches. */
  takeOver(previous: Channel): void {
    this.admission.resume(this.#stages.admissionDependencies());
    previous.#stages.payload.clear();
  }

  /** Before a stop: resolves when the ledger has all decided blocks, or after the time-out. */
  async finishBlocks(timeoutMs: number): Promise<void> {
    if (this.#isClosed) return;
    this.#stages.blocks.certification.signAll();
    this.turn();
    await this.deliver.waitForHeight(this.state.chain.height, timeoutMs);
  }

  /** Ends this epoch. Clients wait until the next one takes over. */
  retire(): void {
    this.admission.pause();
    this.close();
  }

  close(): void {
    const { gathering, blocks, catchUp, replica, signing } = this.#stages;
    this.#isClosed = true;
    signing.messages.close();
    signing.chain.close();
    gathering.end();
    this.carriers.close();
    blocks.certification.close();
    catchUp.close();
    replica.close();
  }

  #fail(error: Error): void {
    if (this.#isClosed) return;
    this.close();
    this.#dependencies.onFatal(error);
  }

  // For the API, reconfiguration and an operator's restart. None of this is on the way of a transaction.

  get services(): Services {
    return this.#dependencies;
  }

  get uncertifiedBlocks(): DecidedBlock[] {
    return this.#stages.blocks.certification.uncertifiedBlocks;
  }

  getBatch(digest: Digest): Batch | undefined {
    return this.#stages.payload.get(digest);
  }

  /** The state of the protocol, which only the protocol and simulations look into. Others read `consensus`. */
  get protocolState(): unknown {
    return this.#stages.replica.state;
  }

  get state(): ChannelState {
    return this.#stages.blocks.state;
  }

  /** Envelope IDs of the newest blocks, including decided ones → (block, index). */
  get duplicates(): EnvelopeIdTable {
    return this.#stages.blocks.duplicates.table;
  }

  heightAt(sequence: number): number {
    return this.#stages.blocks.heightAt(sequence);
  }

  /** See `Certification.certifiedHeight`. */
  get certifiedHeight(): number {
    return this.#stages.blocks.certification.certifiedHeight;
  }

  /** Number of decided blocks; undefined while this orderer asks for all signatures at once. */
  get heldBackHeight(): number | undefined {
    return this.#stages.blocks.certification.demand.needsAllBlocks
      ? undefined
      : this.state.chain.height;
  }

  /** The chains of the other orderers were read, or a forgotten block was found; see `RollbackGuard`. */
  endHistoryCheck(isOldCopy: boolean): void {
    // The replica of an observer or of an ended epoch journals nothing.
    if (isOldCopy && (this.#isClosed || this.consensus.self < 0)) {
      this.#stages.journalCompactor.append({ kind: 'recovering' });
      this.#dependencies.journal.whenDurable(() => {});
    }
    this.#stages.replica.input({ kind: 'chains-checked', isOldCopy });
    this.#scheduleTurn();
  }

  /** This orderer votes no more in this epoch; see `OperatorRestart`. */
  abstain(): void {
    this.#stages.replica.input({ kind: 'abstain' });
    this.#scheduleTurn();
  }

  get isCatchingUp(): boolean {
    return this.#stages.catchUp.transfer.isActive;
  }

  /** See `StateTransfer.hasRefusal`. */
  get isTransferRefused(): boolean {
    return this.#stages.catchUp.transfer.hasRefusal;
  }

  /** Undefined until the peer has reported on its present connection: it may have lost its votes meanwhile. */
  currentStatusOf(peer: PeerId): PeerStatus | undefined {
    const status = this.consensus.peers[peer]?.status;
    return status === this.#outdatedStatuses[peer] ? undefined : status;
  }

  /** Appends a certified block from another orderer, which the caller has verified. */
  append(block: NewBlock): void {
    this.#stages.outcomes.append(block);
  }

  /** The number of a certified block that differs from that of the other orderers. */
  get conflict(): BlockNumber | undefined {
    return this.#stages.conflict.number;
  }

  onConflict(number: BlockNumber): void {
    this.#stages.conflict.report(number);
  }
}
