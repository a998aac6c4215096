/**
 * Runs a channel through its epochs. For each epoch it creates a `Channel` and a transport; ledger,
 * journal and the other parts of `Environment` exist for the whole process. `open-channel.ts` and
 * the simulation each provide an environment.
 */

import { strict as assert } from 'node:assert';
import { attempt } from '../../base/attempt.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { TransparencyLog } from '../../proofs/log/transparency-log.ts';
import { Channel } from '../channel/channel.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { frameKinds, logFrameKind } from '../encoding/frame-kinds.ts';
import { recordKinds } from '../encoding/record-kinds.ts';
import { ConfigHistory } from '../epoch/config-history.ts';
import { codecContext, counterEpochOf, type Epoch, epochFromBlock } from '../epoch/epoch.ts';
import type { JournalState } from '../journal/journal.ts';
import { Summaries } from '../pruning/summaries.ts';
import type { JournalReplay, RecoveredState, ReplayedState } from '../recovery/journal-replay.ts';
import { SignatureFile } from '../recovery/signature-file.ts';
import { guardReceiver } from '../transport/guarded-receiver.ts';
import { AmnesiaRecovery } from './amnesia-recovery.ts';
import { Backlog } from './backlog.ts';
import {
  type ChannelEnvironment,
  createEpochParts,
  type Environment,
  membershipOf,
} from './environment.ts';
import { EpochCounter } from './epoch-counter.ts';
import { FetchGuard } from './fetch-guard.ts';
import { ObserverMode } from './observer-mode.ts';
import { OperatorRestart } from './operator-restart.ts';
import { OwnCounter } from './own-counter.ts';
import { appendRestartBlockAtStart } from './restart-blocks.ts';
import { RollbackGuard } from './rollback-guard.ts';

const lostVotes = 'other orderers received votes that it has lost';
const emptyReplay: ReplayedState = { stableState: undefined, core: [], batches: [] };

export class EpochManager {
  readonly #environment: Environment;
  readonly #genesisEpoch: Epoch;
  readonly configs: ConfigHistory;
  readonly #observerMode: ObserverMode;
  /** Continues the channel when too many orderers have lost their votes. */
  readonly restart: OperatorRestart;
  readonly fetchGuard: FetchGuard;
  readonly #signatureFile: SignatureFile;
  readonly backlog: Backlog;
  readonly counter: OwnCounter;
  readonly transparencyLog: TransparencyLog;
  readonly summaries: Summaries;
  /** Only for a consenter in the fault model `hybrid`. */
  #epochCounter: EpochCounter | undefined;
  readonly #rollbackGuard: RollbackGuard;
  #channel: Channel | undefined;
  readonly #amnesiaRecovery: AmnesiaRecovery;
  /** Why votes may have been lost; undefined if they are complete. */
  #amnesiaCause: string | undefined;
  /** The last start or handover. The next one waits for it: a channel gets ticks while it starts. */
  #transition = Promise.resolve();
  #isClosed = false;

  constructor(environment: Environment, genesisBlock: Uint8Array) {
    this.#environment = environment;
    this.counter = new OwnCounter(environment);
    this.#amnesiaRecovery = new AmnesiaRecovery({ ...environment, counter: this.counter });
    this.#genesisEpoch = this.#epochOf(genesisBlock);
    const { config } = this.#genesisEpoch;
    this.configs = new ConfigHistory(config);
    const shared: ChannelEnvironment = {
      ...environment,
      configs: this.configs,
      channel: () => this.channel,
      // A key file that cannot be read is reported when an epoch needs it.
      isOwn: (each) =>
        environment.isSelf(each) && attempt(() => environment.signer(each)) !== undefined,
    };
    this.transparencyLog = new TransparencyLog({
      ...shared,
      getSignedStart: () => this.summaries.current?.treeStart,
    });
    this.summaries = new Summaries({
      ...shared,
      transparencyLog: this.transparencyLog,
      assembledHeight: () => this.channel.state.chain.height,
    });
    this.#rollbackGuard = new RollbackGuard({
      ...shared,
      onDone: (isOldCopy) => {
        if (this.#isClosed) return;
        if (isOldCopy) this.#amnesiaCause ??= lostVotes;
        this.channel.endHistoryCheck(isOldCopy);
      },
    });
    this.#signatureFile = new SignatureFile(environment);
    this.fetchGuard = new FetchGuard({
      ...shared,
      promisedHash: (number) => this.restart.promisedHash(number),
      onRevoked: () => this.#observerMode.close(),
    });
    const { onFetchedBlock } = this.#rollbackGuard;
    const port = {
      ...environment.remoteChains,
      append: (block: NewBlock) => this.channel.append(block),
      onConflict: (block: BlockNumber) => this.channel.onConflict(block),
      mustWait: () => {
        const { lastConfigBlock } = this.channel.state.chain;
        return (
          this.configs.newest.block < lastConfigBlock && lastConfigBlock < environment.store.height
        );
      },
    };

    this.#observerMode = new ObserverMode({
      ...shared,
      genesis: this.#genesisEpoch.id,
      summaries: this.summaries,
      port,
      onFetchedBlock,
      confirm: this.fetchGuard.confirm,
    });
    this.backlog = new Backlog(shared);
    this.restart = new OperatorRestart({
      ...shared,
      counter: this.counter,
      fetchGuard: this.fetchGuard,
      abstain: () => {
        // It could take this orderer's signature in the restart block for a forgotten one.
        this.#rollbackGuard.endCheck();
        this.channel.abstain();
        this.fetchGuard.onRestart();
      },
    });
  }

  /**
   * Continues from the ledger and the journal. The journal contains the records of the epoch that
   * this orderer entered last. They are void if the ledger has a later config. `restartBlock`: a
   * block of the administrators that begins a new epoch.
   */
  async start(
    journalReplay: JournalReplay,
    journalState: JournalState,
    restartBlock?: Uint8Array,
  ): Promise<void> {
    const { crypto, store, bulk } = this.#environment;
    const ledgerConfigBlock = await this.configs.load(crypto, store);
    this.configs.requireAnchored(this.#environment.anchored ?? [], store.height);
    await this.summaries.load();
    const ledger = { ...this.#environment, configs: this.configs };
    const isRestarted =
      restartBlock !== undefined && (await appendRestartBlockAtStart(ledger, restartBlock));
    const configBlock = isRestarted ? restartBlock : ledgerConfigBlock;
    if (this.#isClosed) return;
    const ledgerEpoch = configBlock === undefined ? this.#genesisEpoch : this.#epochOf(configBlock);
    const { epochBlock: block } = journalReplay;
    const journalEpoch = block === undefined ? this.#genesisEpoch : this.#epochOf(block);
    const isJournalOutdated = journalEpoch.config.block < ledgerEpoch.config.block;
    const replayed = isJournalOutdated
      ? emptyReplay
      : journalReplay.getState(journalEpoch.protocol.records, codecContext(journalEpoch, bulk));
    // This orderer cannot have voted in an epoch that begins with the restart block.
    const amnesiaCause =
      journalState.kind === 'amnesia' && !isRestarted ? journalState.why : undefined;
    const hadAmnesia = journalReplay.hasAmnesia && !isRestarted;
    this.#amnesiaCause =
      amnesiaCause ?? (hadAmnesia ? 'votes were lost before an earlier start' : undefined);
    const epoch = isJournalOutdated ? ledgerEpoch : journalEpoch;
    // The config block may be damaged in the ledger.
    this.configs.markRepaired(epoch.config.block, epoch.config);
    await this.#rollbackGuard.examineLedger(epoch.config);
    await this.#signatureFile.open(epoch.config);
    const standbyCause = await this.#environment.findStandbyCause?.(epoch, store);
    if (this.#isClosed) return;
    if (isJournalOutdated) this.#journalEpochStart(epoch, journalEpoch);
    else this.restart.keeper.onEpoch(journalReplay.keptBlocks);
    this.#transition = this.#startEpoch(epoch, standbyCause, {
      ...replayed,
      amnesiaCause: isJournalOutdated ? this.#amnesiaCause : amnesiaCause,
      isCheckingChains: true,
    });
    await this.#transition;
  }

  #epochOf(configBlock: Uint8Array): Epoch {
    const { crypto, selectProtocol } = this.#environment;
    return epochFromBlock(crypto, configBlock, selectProtocol);
  }

  /**
   * Marks the beginning of an epoch in the journal. The mark is kept as long as the journal may
   * contain records of the previous epoch. Await nothing between this and `#startEpoch`: a mark that
   * is durable without the record `recovering` would say that no votes were lost.
   */
  #journalEpochStart({ configBlock, config, sequence }: Epoch, previous: Epoch): void {
    const [next, last] = [config.settings, previous.config.settings];
    const { journal } = this.#environment;
    // The earlier records would stay for one more window of the earlier size, although an operator waits for their space.
    const freesSpace =
      next.pruning === 'allowed' && (last.pruning === 'forbidden' || next.window < last.window);
    if (freesSpace) journal.startOver();
    const horizon = sequence + (freesSpace ? next.window : Math.max(next.window, last.window));
    journal.append(recordKinds.epochStart, horizon, 0, [configBlock]);
    // Write it now and not with the first vote. Otherwise a crash could restore the previous epoch,
    // in which votes may have been lost.
    journal.whenDurable(() => {});
  }

  async #startEpoch(
    epoch: Epoch,
    standbyCause: string | undefined,
    recovered: RecoveredState,
    previous?: Channel,
  ): Promise<void> {
    this.fetchGuard.onEpoch();
    const channel = this.#createChannel(epoch, recovered, previous, standbyCause);
    this.#channel = channel;
    this.#rollbackGuard.onEpoch();
    this.#environment.onEpoch?.(epoch, this.self, this.configs.upTo(epoch.config.block));
    const { transport } = channel;
    await channel.start(recovered);
    this.#epochCounter?.start();
    if (previous !== undefined) channel.takeOver(previous);
    if (this.#isClosed) return;
    this.transparencyLog.onEpoch(epoch.config, membershipOf(channel, logFrameKind));
    this.summaries.onEpoch(epoch.config, membershipOf(channel, frameKinds.summary));
    await transport.start(guardReceiver(channel, this.#environment.onFatal));
  }

  /** Ends the running epoch and begins the one of this config block. */
  async #handOver(configBlock: BlockNumber): Promise<void> {
    const { store, log } = this.#environment;
    if (this.#isClosed || configBlock <= this.channel.config.block) return;
    const found = await store.block(configBlock);
    if (this.#isClosed) return;
    if (found.kind !== 'block') throw new Error(`config block ${configBlock} is damaged`);
    const epoch = this.#epochOf(found.bytes);
    const { channel } = this;
    channel.retire();
    // It may have begun to recover since the last tick.
    if (this.self >= 0 && channel.consensus.recovering)
      this.#amnesiaCause ??= this.counterProblem ?? lostVotes;
    this.#epochCounter?.close();
    await channel.transport.close();
    if (this.#isClosed) return;
    await this.#signatureFile.open(epoch.config);
    const standbyCause = await this.#environment.findStandbyCause?.(epoch, store);
    if (this.#isClosed) return;
    log({ level: 'info', message: 'another config is in force', block: configBlock });
    this.configs.add(epoch.config);
    this.#journalEpochStart(epoch, channel.epoch);
    if (this.restart.onEpoch(epoch) || this.#amnesiaRecovery.isGranted(epoch.config))
      this.#amnesiaCause = undefined;
    const isCheckingChains = this.#rollbackGuard.isCheckDue;
    const recovered = { ...emptyReplay, amnesiaCause: this.#amnesiaCause, isCheckingChains };
    await this.#startEpoch(epoch, standbyCause, recovered, channel);
  }

  #createChannel(
    epoch: Epoch,
    recovered: RecoveredState,
    previous: Channel | undefined,
    standbyCause: string | undefined,
  ): Channel {
    const environment = this.#environment;
    const { config } = epoch;
    const { self, ...parts } = createEpochParts(environment, epoch, standbyCause);
    this.#epochCounter = this.#createEpochCounter(epoch, self);
    return new Channel(
      { ...environment.options, self },
      {
        ...environment,
        ...parts,
        genesis: this.#genesisEpoch.id,
        epoch,
        configs: this.configs,
        onEpochEnd: (by) => {
          this.#transition = this.#transition.then(() => this.#handOver(by));
          this.#transition.catch((error) => {
            if (!this.#isClosed) environment.onFatal(error);
          });
        },
        onFetchedBlock: this.#rollbackGuard.onFetchedBlock,
        onLogFrame: (peer, bytes) => this.transparencyLog.onFrame(peer, bytes),
        onSummaryFrame: (peer, bytes) => this.summaries.onFrame(peer, bytes),
        summaries: this.summaries,
        counter: this.#epochCounter,
        signatureFile: this.#signatureFile,
        isEpochInDoubt: () => this.fetchGuard.isEpochInDoubt,
        findCounterMismatch: (next) => this.counter.findMismatch(next, config),
      },
      recovered,
      previous,
    );
  }

  #createEpochCounter(of: Epoch, self: ReplicaId): EpochCounter | undefined {
    const epoch = counterEpochOf(of);
    if (epoch === undefined || self < 0) return undefined;
    const onLost = () => this.channel.abstain();
    return new EpochCounter({ ...this.#environment, counter: this.counter, epoch, self, onLost });
  }

  /** Why this orderer cannot vote with its trusted counter. Undefined if the epoch needs none. */
  get counterProblem(): string | undefined {
    return this.#epochCounter?.problem ?? this.channel.consensus.counterFault;
  }

  /**
   * True while the instance of the counter may be about to change: a lost counter is renewed at the next
   * tick. A restart block that listed the present instance would not let this orderer vote.
   */
  get isCounterPending(): boolean {
    const epochCounter = this.#epochCounter;
    if (epochCounter === undefined || this.restart.isAnnounced) return false;
    // A reachable counter has no identity while it is drawing a new instance.
    if (this.counter.identity === undefined) return this.counter.status.kind === 'reachable';
    if (!epochCounter.hasListedKey) return false;
    if (epochCounter.isLost) return !this.#amnesiaRecovery.hasNewInstance(this.channel);
    return epochCounter.isUnanswered;
  }

  /** The running epoch. Available once `start` has created it. */
  get channel(): Channel {
    assert(this.#channel !== undefined, 'the first epoch has been started');
    return this.#channel;
  }

  /** What this orderer waits for while it is recovering. */
  get recoveryWait(): string {
    return this.#amnesiaRecovery.describeWait(this.channel);
  }

  get isRunning(): boolean {
    return this.#channel !== undefined;
  }

  /** −1 if this orderer is not a consenter. */
  get self(): ReplicaId {
    return this.channel.consensus.self;
  }

  /** True while other orderers have blocks that this one is still fetching. */
  get isCatchingUp(): boolean {
    return this.channel.isCatchingUp || this.#observerMode.isBehind(this.self >= 0);
  }

  get isBusy(): boolean {
    return this.#channel?.isBusy === true || this.#observerMode.isBusy;
  }

  tick(missedTicks: number): void {
    if (!this.isRunning) return;
    const { self, channel } = this;
    this.#rollbackGuard.tick();
    this.#epochCounter?.tick();
    channel.tick(missedTicks);
    this.transparencyLog.tick();
    if (channel.conflict === undefined) this.#observerMode.tick(channel);
    if (self >= 0) this.backlog.tick();
    if (self < 0 || !channel.consensus.recovering) return;
    this.#amnesiaCause ??= this.counterProblem ?? lostVotes;
    if (this.#epochCounter !== undefined && !this.restart.isAnnounced)
      this.#amnesiaRecovery.renewCounter(channel, this.#epochCounter, this.#amnesiaCause);
    this.#amnesiaRecovery.requestRestart(channel, this.#epochCounter);
  }

  /** Stops voting at once. Unlike `close`, it may be called while the transport delivers an event. */
  halt(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#rollbackGuard.endCheck();
    this.#observerMode.close();
    this.fetchGuard.close();
    this.#epochCounter?.close();
    this.#channel?.close();
  }

  async close(): Promise<void> {
    this.halt();
    await Promise.all([
      this.#channel?.transport.close(),
      this.transparencyLog.close(),
      this.summaries.close(),
      this.#signatureFile.close(),
    ]);
  }
}
