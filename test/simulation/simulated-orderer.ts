/**
 * A simulated orderer process: the shipped channel, journal and ledger on a simulated disk, network
 * and clock. It can be killed, stopped and suspended, and its next start finds what its disk kept.
 */

import { allocateColumns } from '../../ledger/bulk/bulk.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { isSameCounter } from '../../ledger/counters.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { Channel } from '../../orderer/channel/channel.ts';
import { codecContext, type Epoch } from '../../orderer/epoch/epoch.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';
import { Pruner } from '../../orderer/pruning/pruner.ts';
import type { Environment } from '../../orderer/reconfiguration/environment.ts';
import { EpochManager } from '../../orderer/reconfiguration/epoch-manager.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { referenceHasher } from '../../proofs/log/tree-hasher.ts';
import { UnsavedTreeError } from '../../proofs/log/tree-keeper.ts';
import { Adversary, type UnscriptedLiar } from './adversary/adversary.ts';
import {
  type AttackSetup,
  combineHooks,
  createInterceptor,
  type Interceptor,
} from './byzantine/interceptor.ts';
import { lieAboutLog } from './byzantine/log-lies.ts';
import { InterceptedTransport } from './intercepted-transport.ts';
import { openPublicChain } from './public-chain.ts';
import { createBlockVerifier, createSignatureVerifiers } from './signature-verification.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedCounter } from './simulated-counter.ts';
import { SimulatedKey } from './simulated-key.ts';
import type { AttackPlan, SimulatedProtocol } from './simulated-protocol.ts';
import { type OpenedStorage, SimulatedStorage } from './simulated-storage.ts';
import { measureState, type StateSize } from './state-size.ts';

const tickMs = 10;
/** Delay before a process that exited by itself is restarted. */
const restartDelayMs = 200;
/** Far shorter than in the product, so that a run of some seconds prunes many times. */
const pruningIntervalMs = 100;

type RunningProcess = Pick<OpenedStorage, 'journal' | 'store'> & {
  readonly epochs: EpochManager;
  /** What the simulator has given the channel, and is no part of its state. */
  readonly surroundings: object[];
};

/** Overwrites released buffers, so that a use after release becomes visible. */
class OverwritingBufferPool extends BufferPool {
  override release(buffer: Uint8Array): void {
    buffer.fill(0xdd);
    super.release(buffer);
  }
}

export class SimulatedOrderer {
  readonly id: number;
  readonly #cluster: SimulatedCluster;
  readonly #attackPlan: AttackPlan | undefined;
  /** Only for an orderer that is Byzantine without a script. */
  readonly adversary: UnscriptedLiar | undefined;
  /** The epoch for which the interceptor was made. */
  #attackedConfig: ChannelConfig | undefined;
  #interceptor: Interceptor | undefined;
  storage: SimulatedStorage;
  /** A process of its own on the same machine. */
  readonly counter: SimulatedCounter;
  readonly key: SimulatedKey;
  /** Undefined while the process is down or opens its files. */
  #process: RunningProcess | undefined;
  /** The transport of the newest epoch. Closed while the process is down. */
  #transport: InterceptedTransport | undefined;
  #frozenUntilMs = 0;
  /** What waits for `thaw`, if the process is suspended without an end. */
  readonly #frozenActions: (() => void)[] = [];
  /** Number of starts. */
  startCount = 0;
  isRunning = false;
  /** The time of its next tick, at which a liar can aim. */
  nextTickMs = 0;
  /** True if the orderer may have lost votes and has not recovered yet. */
  mayHaveAmnesia = false;
  /** True once an administrator has asked it to take part in a restart, which ends its votes in that epoch. */
  isAbstaining = false;
  /** True if it has a fault that lasts for good. It is one of the f faulty ones then, but does not lie. */
  isLost = false;
  /** Such a fault of the process itself. */
  #lastingFault: 'dead' | 'frozen' | undefined;

  constructor(cluster: SimulatedCluster, id: number) {
    this.#cluster = cluster;
    this.id = id;
    this.storage = new SimulatedStorage(cluster, this);
    this.counter = cluster.counters[id]!;
    this.key = new SimulatedKey(cluster, id);
    const { profile, protocol, genesisEpoch } = cluster;
    this.#attackPlan = protocol.attacks[profile.byzantine.get(id) ?? ''];
    this.adversary = Adversary.of(cluster, this);
    this.#prepareAttack(genesisEpoch);
  }

  /**
   * Gives a Byzantine orderer its strategy for an epoch. In `hybrid` each epoch needs its own, because
   * chains begin with its ID. One script continues through successive epochs of PBFT.
   */
  #prepareAttack(epoch: Epoch): void {
    const { profile, scriptedAttacks, coalition } = this.#cluster;
    const [{ config }, attacked] = [epoch, this.#attackedConfig];
    const isPbftAgain = [config, attacked].every((each) => each?.faultModel.name === 'byzantine');
    if (!coalition.members.has(this.id) || config.block === attacked?.block) return;
    if (isPbftAgain && this.adversary === undefined) return;
    const protocol = this.#cluster.protocolOf(config.faultModel.name);
    const attackPlan = protocol.attacks[profile.byzantine.get(this.id) ?? ''];
    const attack =
      scriptedAttacks.get(this.id) ?? attackPlan?.attack ?? this.adversary?.attack ?? (() => ({}));
    this.#attackedConfig = config;
    const withLogLies: typeof attack = (setup) => combineHooks(attack(setup), lieAboutLog(setup));
    this.#interceptor = createInterceptor(
      profile.settings.proofs && this.adversary === undefined ? withLogLies : attack,
      this.#attackSetup(epoch, protocol),
      profile.honestMs,
    );
  }

  #attackSetup(epoch: Epoch, { protocol, forger }: SimulatedProtocol): AttackSetup<never> {
    const { eventQueue, bulk, signers, random, coalition } = this.#cluster;
    return {
      self: this.id,
      epoch,
      context: codecContext(epoch, bulk),
      forger,
      settings: epoch.config.settings,
      bulk,
      signer: signers[this.id]!,
      random: random.byzantine,
      coalition,
      getReplica: () =>
        (this.channel?.epoch.protocol === protocol
          ? this.channel.protocolState
          : undefined) as never,
      callCounter: (call) => this.counter.callAtOnce(call),
      send: (to, message) => this.#transport?.inject(to, message),
      receive: (from, message) => this.#transport?.receive(from, message),
      now: () => eventQueue.now,
      schedule: (delayMs, action) => this.schedule(delayMs, action),
      restartWithAmnesia: () => {
        this.#cluster.onByzantineAction(this.id);
        this.kill();
        this.storage = new SimulatedStorage(this.#cluster, this);
        this.start();
      },
    };
  }

  /** Undefined while the process is down or opens its files. */
  get epochs(): EpochManager | undefined {
    return this.#process?.epochs;
  }

  /** Undefined while the process is down or starting. */
  get channel(): Channel | undefined {
    const { epochs } = this.#process ?? {};
    return epochs?.isRunning ? epochs.channel : undefined;
  }

  get isCorrect(): boolean {
    return !this.#cluster.faultyIds.has(this.id);
  }

  /** True if the orderer must order envelopes and have the whole chain once the faults have ended. */
  get mustRecover(): boolean {
    return this.isCorrect && !this.isLost;
  }

  /** The ledger as the API serves it. Undefined while the process does not answer. */
  get servedStore(): Store | undefined {
    return this.#lastingFault === undefined ? this.#process?.store : undefined;
  }

  /** The size of all that the channel keeps in memory, except for its ledger and journal. */
  measureState(): StateSize | undefined {
    const { epochs, surroundings = [] } = this.#process ?? {};
    return epochs && measureState(epochs, surroundings);
  }

  /**
   * Executes an action in this process after a delay. While the process is suspended, the action
   * waits.
   */
  schedule(delayMs: number, action: () => void): void {
    const { eventQueue } = this.#cluster;
    eventQueue.schedule(delayMs, () => {
      if (this.#lastingFault === 'frozen') return;
      if (this.#frozenUntilMs === Number.POSITIVE_INFINITY) this.#frozenActions.push(action);
      else if (eventQueue.now < this.#frozenUntilMs)
        this.schedule(this.#frozenUntilMs - eventQueue.now, action);
      else this.#runGuarded(action);
    });
  }

  /** Like `schedule`, but drops the action if the process has ended by then. */
  scheduleIfAlive(delayMs: number, action: () => void): void {
    const { startCount } = this;
    this.schedule(delayMs, () => {
      if (this.isRunning && this.startCount === startCount) action();
    });
  }

  /** An exception fails the run if the orderer is correct. A Byzantine orderer is killed. */
  #runGuarded(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#onUnexpectedError(error);
    }
  }

  #onUnexpectedError(error: unknown): void {
    if (this.isCorrect)
      this.#cluster.addFailure(`orderer ${this.id} failed: ${(error as Error).stack}`);
    else {
      // Without the stack: it names local folders, and the trace must be the same on all machines.
      this.#cluster.trace(this.id, `Byzantine orderer crashed: ${(error as Error).message}`);
      this.#cluster.countEvent('byzantine orderer crashed');
      this.kill();
    }
  }

  /** Starts the process unless it is running. */
  start(): void {
    if (this.isRunning || this.#lastingFault !== undefined) return;
    this.startCount++;
    this.isRunning = true;
    this.counter.start();
    this.#openAndRun().catch((error) => this.#onFatalError(error));
  }

  /** Disk errors end the process, and it is restarted. All other errors are unexpected. */
  #onFatalError(error: Error): void {
    const { code } = (error.cause ?? error) as NodeJS.ErrnoException;
    if (code !== 'EIO' && code !== 'ENOSPC') {
      this.#onUnexpectedError(error);
      return;
    }
    this.kill();
    this.#cluster.eventQueue.schedule(restartDelayMs, () => this.start());
  }

  async #openAndRun(): Promise<void> {
    const cluster = this.#cluster;
    const clock = (): number =>
      Math.round(cluster.trueTimeMs + (cluster.profile.clocks[this.id] ?? 0));
    const onFatal = (error: Error): void => this.#onFatalError(error);
    const { home, incarnation, store, journal, state, journalReplay } = await this.storage.open(
      clock,
      onFatal,
    );
    if (state.kind === 'amnesia') {
      cluster.countEvent('amnesia detected');
      cluster.checker.onAmnesia(this.id);
      if (this.isCorrect && !this.mayHaveAmnesia)
        cluster.addFailure(`orderer ${this.id} lost its votes: ${state.why}`);
    }
    const { profile, bulk, keys, random, injectedBug } = cluster;
    const retentionBytes = profile.retentionBytes?.[this.id];
    const surroundings: object[] = [];
    const keepOutside = <T extends object>(part: T): T => {
      surroundings.push(part);
      return part;
    };
    const environment: Environment = {
      mayPrune: () => retentionBytes !== undefined,
      isSelf: ({ id }) => id === this.id + 1,
      options: {
        incarnation,
        viewTimeoutTicks: profile.viewTimeoutTicks ?? 15,
        paceTicks: this.#attackPlan?.paceTicks ?? (profile.isTimed ? 3 : 1),
        statusTicks: 10,
        tickMs,
        sealTicks: 1,
        gatheringMsMax: 25,
        poolBytesMax: () => profile.poolBytesMax,
      },
      selectProtocol: ({ faultModel }) => cluster.protocolOf(faultModel.name).protocol,
      counter: this.counter.connect(
        (counter) => this.#interceptor?.wrapCounter(counter) ?? counter,
      ),
      crypto: this.adversary === undefined ? keys : keys.credulous(),
      bulk,
      rows: allocateColumns(1000),
      bufferPool: new OverwritingBufferPool(2 ** 24),
      home,
      treeHasher: referenceHasher(keys.sha256),
      store,
      journal,
      metrics: new Metrics(),
      remoteChains: {
        addresses: () =>
          cluster.orderers.filter((other) => other !== this).map(({ id }) => `${id}`),
        addressesOf: ({ id }) => [`${id - 1}`],
        open: (address) =>
          openPublicChain(cluster, this, Number(address), this.#attackPlan?.isIgnoringChains),
      },
      blockVerifier: createBlockVerifier(cluster, this),
      signer: ({ identity }) => this.key.hold(keys.signerOf(identity)),
      transport: (epoch, position) => keepOutside(this.#createTransport(epoch, position)),
      signatureVerifiers: () => createSignatureVerifiers(cluster, this),
      random: (bytes) => random.nonces.bytes(bytes),
      clock,
      timers: {
        nowMs: () => cluster.eventQueue.now,
        after: (ms, callback) => {
          let isCancelled = false;
          this.scheduleIfAlive(ms, () => isCancelled || callback());
          return () => {
            isCancelled = true;
          };
        },
      },
      onTurnEnd: () => cluster.work.turns++,
      onFatal,
      onEquivocation: () => cluster.countEvent('evidence'),
      log: (entry) => cluster.onLogEntry(this.id, entry),
    };
    const epochs = new EpochManager(
      injectedBug.environment?.(environment) ?? environment,
      cluster.genesisBlock,
    );
    const { metrics, ...given } = environment;
    // The statistics follow the real clock, so their size would differ between two runs of one seed.
    surroundings.push(metrics.statistics, this.key, this.storage.disk);
    surroundings.push(...Object.values(given).filter((part) => typeof part === 'object'));
    this.#process = { epochs, journal, store, surroundings };
    await epochs.start(journalReplay, state);
    this.#runTick(epochs, 0, 0);
    if (retentionBytes === undefined) return;
    const pruner = new Pruner({
      ...environment,
      configs: epochs.configs,
      transparencyLog: epochs.transparencyLog,
      summaries: epochs.summaries,
      firstBlockToSearch: () => epochs.channel.firstBlockToSearch,
    });
    this.#keepPruning(() => pruner.prune({ bytes: retentionBytes }), epochs);
  }

  #keepPruning(prune: () => Promise<unknown>, epochs: EpochManager): void {
    this.schedule(pruningIntervalMs, () => {
      if (this.#process?.epochs !== epochs) return;
      prune().then(
        () => this.#keepPruning(prune, epochs),
        (error) => {
          if (error instanceof UnsavedTreeError) this.#keepPruning(prune, epochs);
          else if (this.#process?.epochs === epochs) this.#onFatalError(error);
        },
      );
    });
  }

  #createTransport(epoch: Epoch, position: number): Transport {
    const cluster = this.#cluster;
    const { injectedBug } = cluster;
    if (this.isCorrect) cluster.epochChecker.onEpoch(epoch.config, cluster.trueTimeMs);
    if (this.isCorrect) cluster.consortium?.checker.onEpoch(epoch.config);
    this.#prepareAttack(epoch);
    this.#transport = new InterceptedTransport(
      cluster.epochNetworks.networkOf(epoch).network.createTransport(position),
      cluster.observerFor(this.id, epoch),
      this.#interceptor,
      (receiver) => injectedBug.wrapReceiver?.(receiver, epoch.config) ?? receiver,
    );
    return this.#transport;
  }

  /** Ticks the channel: every tick while work is waiting, otherwise every tenth. */
  #runTick(epochs: EpochManager, tickCount: number, missedTicks: number): void {
    if (this.#process?.epochs !== epochs) return;
    this.#checkChannel(epochs.channel);
    if (epochs.isBusy || tickCount % 10 === 0) {
      this.#transport?.poll();
      epochs.tick(missedTicks);
    }
    this.#interceptor?.tick();
    const { eventQueue } = this.#cluster;
    const dueMs = eventQueue.now + tickMs;
    this.nextTickMs = dueMs;
    this.schedule(tickMs, () =>
      this.#runTick(epochs, tickCount + 1, Math.floor((eventQueue.now - dueMs) / tickMs)),
    );
  }

  #checkChannel(channel: Channel): void {
    const { config, consensus, conflict } = channel;
    const primary = config.consenters[consensus.primary];
    const { primaryChecker, eventQueue } = this.#cluster;
    const { isAwaitingPeerHistory: isStarting, suspectedView, requestedView, view } = consensus;
    if (primary !== undefined) {
      const observation = {
        primary: primary.id - 1,
        configBlock: config.block,
        view,
        isStarting,
        suspectsView: suspectedView >= view || requestedView > view,
      };
      primaryChecker.onTick(this.id, observation, eventQueue.now);
    }
    if (conflict !== undefined && this.isCorrect)
      this.#cluster.addFailure(
        `orderer ${this.id} reports conflicting chains at block ${conflict}`,
      );
    this.#checkRecovery(channel);
  }

  /** A recovering orderer is one of the f faults. So it must have lost its votes or its counter. */
  #checkRecovery({ config, consensus }: Channel): void {
    const { recovering, self, counterFault = 'no cause is known' } = consensus;
    if (recovering && self >= 0 && this.isCorrect && !this.mayHaveAmnesia && !this.isAbstaining)
      this.#cluster.addFailure(
        `orderer ${this.id} is recovering, but lost nothing: ${counterFault}`,
      );
    const listed = config.consenters.find(({ id }) => id === this.id + 1)?.counter;
    // The orderer may not know yet that its counter has another instance.
    this.mayHaveAmnesia &&=
      recovering || (listed !== undefined && !isSameCounter(listed, this.counter.entry));
  }

  // Control by the simulation.

  /** Kills the process, with or without a power loss of its machine. */
  kill(hasPower = true): void {
    this.#detachProcess();
    this.isRunning = false;
    this.storage.crash(hasPower);
    if (!hasPower) this.counter.kill();
  }

  /** Stops the process gracefully. `onStopped` is called when journal and ledger are closed. */
  stop(onStopped: () => void): void {
    const process = this.#detachProcess();
    if (process === undefined) return;
    const close = async (): Promise<void> => {
      await process.epochs.transparencyLog.close();
      await process.epochs.summaries.close();
      await process.journal.close();
      await process.store.close();
      this.isRunning = false;
      onStopped();
    };
    close().catch((error) => this.#onFatalError(error));
  }

  #detachProcess(): RunningProcess | undefined {
    const process = this.#process;
    this.#process = undefined;
    this.counter.disconnect();
    void process?.epochs.close();
    return process;
  }

  /** Scrubs the ledger once per second until all blocks are intact. */
  async scrub(): Promise<void> {
    if (this.storage.isLedgerIntact) return;
    await this.#process?.store.scrub(() => {});
    this.schedule(1000, () => void this.scrub());
  }

  freeze(durationMs: number): void {
    this.#frozenUntilMs = this.#cluster.eventQueue.now + durationMs;
  }

  /** The process is never started again. A frozen one keeps its connections open. */
  endForGood(fault: 'dead' | 'frozen'): void {
    if (fault === 'dead') this.kill();
    this.#lastingFault = fault;
  }

  thaw(): void {
    this.#frozenUntilMs = 0;
    for (const action of this.#frozenActions.splice(0)) this.schedule(0, action);
  }
}
