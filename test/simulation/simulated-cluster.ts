/**
 * A simulated cluster, built from a seed: orderers, networks, clocks, disks, and the invariant
 * checker that observes them. Everything runs in one thread and in virtual time, and no code reads
 * a real clock or real randomness. So the same seed gives the same run, and its trace the same
 * hash.
 *
 * A cluster is one chain. If the profile has another chain, that is a second cluster with the same clock,
 * keys and faulty orderers, and with a checker of its own.
 */

import { createHash, type Hash } from 'node:crypto';
import type { BulkOperations } from '../../ledger/bulk/bulk.ts';
import { makeReferenceBulk } from '../../ledger/bulk/reference.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { type Epoch, epochFromBlock } from '../../orderer/epoch/epoch.ts';
import { readAccusation } from '../support/accusations.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { MessageMemory } from './adversary/message-memory.ts';
import { type Attack, Coalition } from './byzantine/interceptor.ts';
import { SimulatedConsortium } from './consortium/simulated-consortium.ts';
import { EpochChecker } from './epoch-checker.ts';
import { EpochNetworks } from './epoch-networks.ts';
import { EventQueue } from './event-queue.ts';
import { protocolOf } from './fault-models.ts';
import type { InjectedBug } from './injected-bugs.ts';
import type { TransportObserver } from './intercepted-transport.ts';
import { InvariantChecker } from './invariant-checker.ts';
import { consenterOf, Keyring } from './keys.ts';
import { NarrowLinks } from './narrow-links.ts';
import { PrimaryChecker } from './primary-checker.ts';
import { drawProfile, otherChainProfile, type RunProfile } from './run-profile.ts';
import type { SimulationOptions } from './simulate.ts';
import { SimulatedCounter } from './simulated-counter.ts';
import { SimulatedOrderer } from './simulated-orderer.ts';
import type { SimulatedProtocol } from './simulated-protocol.ts';
import type { CheckedConfig } from './vote-checker.ts';
import { createWorkCounts } from './work-counts.ts';

/** Random streams. The values seed the generators: changing one changes every run. */
const streams = {
  profile: 'profile',
  network: 'network',
  disk: 'disk',
  byzantine: 'liars',
  nonces: 'nonces',
  faults: 'troubles',
  clients: 'clients',
  counters: 'counters',
  keys: 'keys',
} as const;

/** Begins the failures and the lines of the trace that concern the other chain. */
export const otherChainPrefix = 'other chain: ';

export class SimulatedCluster {
  readonly eventQueue: EventQueue;
  /** Each of two chains is the other one's. */
  readonly otherChain: SimulatedCluster | undefined;
  readonly random: Readonly<Record<keyof typeof streams, SeededRandom>>;
  readonly profile: RunProfile;
  /** That of block 0. */
  readonly protocol: SimulatedProtocol;
  readonly work = createWorkCounts();
  readonly keys: Keyring;
  readonly signers: readonly Signer[];
  readonly client: Signer;
  readonly consortium: SimulatedConsortium | undefined;
  readonly genesisBlock: Uint8Array;
  readonly genesisHash: Uint8Array;
  readonly config: ChannelConfig;
  readonly genesisEpoch: Epoch;
  readonly bulk: BulkOperations;
  readonly checker: InvariantChecker;
  readonly primaryChecker: PrimaryChecker;
  readonly epochChecker = new EpochChecker((problem) => this.addFailure(problem));
  readonly epochNetworks: EpochNetworks;
  readonly coalition: Coalition;
  /** What the unscripted adversary has seen of this chain. */
  readonly messageMemory = new MessageMemory();
  /** Byzantine orderers, and orderers that lost votes without noticing. */
  readonly faultyIds: Set<number>;
  readonly orderers: readonly SimulatedOrderer[];
  /** By orderer. Only the fault model `hybrid` calls them. */
  readonly counters: readonly SimulatedCounter[];
  /** Number of occurrences of each event. */
  readonly eventCounts: Map<string, number>;
  /** Number of frames that each orderer sent to correct ones. */
  readonly framesSent: number[];
  areFaultsOver = false;
  #skippedMs = 0;
  readonly #links: NarrowLinks | undefined;
  readonly #failures: string[] = [];
  readonly #ignored: RegExp | undefined;
  readonly #traceHasher: Hash;
  /** The cluster that the seed describes, if this one is its other chain. */
  readonly #main: SimulatedCluster | undefined;
  readonly #printLine: ((line: string) => void) | undefined;
  /** Stalled directions of links (`from to`), and the time when each resumes. */
  readonly #stalledLinks = new Map<string, number>();
  /** Directions of links on which nothing arrives any more. */
  readonly #mutedLinks = new Set<string>();
  /** By orderer and kind of frame; see `atNextFrame`. */
  readonly #frameActions = new Map<string, () => void>();
  /** Each waits for a decision of its own; see `atNextDecision`. */
  readonly #decisionActions: (() => void)[] = [];

  readonly injectedBug: InjectedBug;
  readonly createLiar: SimulationOptions['createLiar'];
  readonly scriptedAttacks: ReadonlyMap<number, Attack<never>>;

  constructor(
    seed: bigint,
    {
      profile,
      protocol,
      printLine,
      ignored,
      injectedBug = {},
      attacks = new Map(),
      createLiar,
    }: SimulationOptions,
    main?: SimulatedCluster,
  ) {
    this.#main = main;
    this.eventQueue = main?.eventQueue ?? new EventQueue();
    this.eventCounts = main?.eventCounts ?? new Map();
    this.keys = main?.keys ?? new Keyring(this.work);
    this.bulk = makeReferenceBulk(this.keys.sha256);
    this.#traceHasher = main === undefined ? createHash('sha256') : main.#traceHasher;
    this.#printLine = printLine;
    this.#ignored = ignored === undefined ? undefined : new RegExp(ignored);
    this.injectedBug = injectedBug;
    this.createLiar = createLiar;
    this.scriptedAttacks = attacks;
    const random = Object.entries(streams).map(([name, stream]) => {
      // The counters of both chains draw the same instances.
      const isShared = main === undefined || name === 'counters';
      return [name, new SeededRandom(seed, isShared ? stream : `other ${stream}`)] as const;
    });
    this.random = Object.fromEntries(random) as SimulatedCluster['random'];
    this.profile = drawProfile(this.random.profile, profile);
    this.protocol = protocol ?? protocolOf(this.profile.faultModel);
    const { faultModel, n, settings, writers, mode, byzantine } = this.profile;
    this.faultyIds = new Set([...byzantine.keys(), ...attacks.keys()]);
    const orderers = n + this.profile.spares;
    this.signers = Array.from({ length: orderers }, (_, id) => this.keys.signer(`orderer ${id}`));
    this.counters = this.signers.map((_, id) => new SimulatedCounter(this, id));
    this.client = this.keys.signer('client');
    const creator = serializedIdentity('ClientMSP', this.client.publicKeyPem);
    this.consortium = this.profile.isConsortium
      ? new SimulatedConsortium(this, creator)
      : undefined;
    this.genesisBlock =
      this.consortium?.genesisBlock ??
      makeGenesis({
        channel: 'main',
        ...(main?.profile.otherChain === 'of another channel' && { channel: 'other' }),
        consenters: this.signers
          .slice(0, n)
          .map((signer, id) => ({ ...consenterOf(signer, id), counter: this.counters[id]!.entry })),
        writers: writers === 'anyone' ? writers : [creator],
        administrators: [creator],
        settings: { ...settings, faultModel },
        timestampMs: 0,
        nonce: new Uint8Array(24).fill(main === undefined ? 0 : 1),
      });
    const { config, hash } = readGenesis(this.keys, this.genesisBlock);
    this.config = config;
    this.genesisHash = hash;
    this.genesisEpoch = epochFromBlock(this.keys, this.genesisBlock, () => this.protocol.protocol);
    this.checker = new InvariantChecker(
      {
        genesis: hash,
        orderers,
        faulty: this.faultyIds,
        acceptsUnsent: writers === 'anyone' && this.faultyIds.size > 0,
        config: this.checkedConfigOf(config.consenters, config.settings),
      },
      {
        createChecker: (context) =>
          this.protocolOf(context.epoch.faultModel).createVoteChecker(context),
        countEvent: (event) => this.countEvent(event),
        areDurable: mode === 'sync',
        onDecidable: () => this.#decisionActions.shift()?.(),
      },
    );
    this.primaryChecker = new PrimaryChecker({
      isFaulty: (ordererId) => this.faultyIds.has(ordererId),
      areLiarsTheOnlyFault: this.profile.isUndisturbed === true,
      reportViolation: (problem) => this.addFailure(problem),
    });
    const { linkRates } = this.profile;
    this.#links = linkRates && new NarrowLinks(linkRates, this.eventQueue, this.random.network);
    this.epochNetworks = new EpochNetworks({
      links: this.#links,
      sha256: this.keys.sha256,
      random: this.random.network,
      now: () => this.eventQueue.now,
      drawLatencyMs: (from, to) => this.#drawLatencyMs(from, to),
      schedule: (ordererId, delayMs, action) => this.orderers[ordererId]?.schedule(delayMs, action),
      isByzantine: (ordererId) => this.coalition.members.has(ordererId),
      isRingFull: () => !this.areFaultsOver && this.random.network.chance(this.profile.ringLoss),
      wakeupLoss: this.profile.wakeupLoss,
      countEvent: (event) => this.countEvent(event),
      work: this.work,
    });
    this.coalition = new Coalition(new Set(this.faultyIds));
    this.framesSent = Array.from({ length: orderers }, () => 0);
    this.orderers = Array.from({ length: orderers }, (_, id) => new SimulatedOrderer(this, id));
    this.otherChain = main ?? this.#createOtherChain(seed);
  }

  #createOtherChain(seed: bigint): SimulatedCluster | undefined {
    if (this.profile.otherChain === undefined) return undefined;
    const options = {
      profile: otherChainProfile(this.profile),
      protocol: this.protocol,
      injectedBug: this.injectedBug,
      ...(this.#printLine && { printLine: this.#printLine }),
    };
    const other = new SimulatedCluster(seed, options, this);
    const hasSameName = other.config.channel === this.config.channel;
    const [first, second] = [this.checker.envelopeChecker, other.checker.envelopeChecker];
    first.otherChain = { checker: second, hasSameName };
    second.otherChain = { checker: first, hasSameName };
    return other;
  }

  /** This cluster, and its other chain if it has one. */
  get chains(): SimulatedCluster[] {
    return this.otherChain === undefined ? [this] : [this, this.otherChain];
  }

  protocolOf(faultModel: FaultModelName): SimulatedProtocol {
    return faultModel === this.profile.faultModel ? this.protocol : protocolOf(faultModel);
  }

  /** The parts of a channel config that the checker needs. */
  checkedConfigOf(
    consenters: readonly ConsenterEntry[],
    {
      faultModel,
      window,
      duplicateWindow,
      fastPath,
      strictBlocks,
      hardened,
      pruning,
    }: ChannelSettings,
  ): CheckedConfig {
    return {
      members: consenters.map(({ id }) => id - 1),
      faultModel,
      window,
      duplicateWindow,
      fastPath,
      strictBlocks,
      hardened,
      pruning,
      isSignedBy: (orderer, message, signature) => {
        const { identity = '' } = consenters.find(({ id }) => id === orderer + 1) ?? {};
        return this.keys.isSignedBy(identity, message, signature);
      },
    };
  }

  /** All failures and invariant violations so far, of both chains. */
  get failures(): readonly string[] {
    const failures = this.chains.flatMap((chain) =>
      [...chain.#failures, ...chain.checker.violations].map((failure) =>
        chain.#main === undefined ? failure : `${otherChainPrefix}${failure}`,
      ),
    );
    const ignored = (this.#main ?? this).#ignored;
    return ignored === undefined ? failures : failures.filter((failure) => !ignored.test(failure));
  }

  addFailure(failure: string): void {
    this.#failures.push(failure);
  }

  countEvent(event: string): void {
    this.eventCounts.set(event, (this.eventCounts.get(event) ?? 0) + 1);
  }

  /** Adds a line to the trace: an action of an orderer, and its bytes. */
  trace(ordererId: number, event: string, bytes?: Uint8Array): void {
    this.#traceHasher.update(`${this.eventQueue.now} ${ordererId} ${event}`);
    if (bytes !== undefined) this.#traceHasher.update(bytes);
    this.#printLine?.(
      `${this.eventQueue.now.toFixed(3).padStart(11)} ${this.#main ? otherChainPrefix : ''}${ordererId} ${event} ${Buffer.from(bytes?.subarray(0, 48) ?? []).toString('hex')}`,
    );
  }

  get traceHash(): string {
    return this.#traceHasher.copy().digest('hex').slice(0, 16);
  }

  /** The time on a wall clock that is right. */
  get trueTimeMs(): number {
    return 1.8e12 + this.eventQueue.now + this.#skippedMs;
  }

  /** Advances all wall clocks at once. It stands for hours or days in which nothing happens. */
  skipTime(ms: number): void {
    this.#skippedMs += ms;
  }

  /**
   * Advances virtual time. Returns true as soon as `isDone` is true, which is checked every `stepMs`.
   */
  async run(
    durationMs: number,
    isDone: () => boolean = () => false,
    stepMs = 20,
  ): Promise<boolean> {
    const endMs = this.eventQueue.now + durationMs;
    while (this.eventQueue.now < endMs && this.failures.length === 0) {
      const stepEndMs = Math.min(endMs, this.eventQueue.now + stepMs);
      // Run all promise callbacks that an event triggered before the next event.
      while (this.eventQueue.runNext(stepEndMs)) await new Promise(process.nextTick);
      if (isDone()) return true;
    }
    return false;
  }

  /**
   * Calls `action` as soon as the durable votes suffice to decide one more sequence. The last of
   * them has not been sent yet. The call comes from within a turn of its orderer.
   */
  atNextDecision(action: () => void): void {
    this.#decisionActions.push(action);
  }

  /** Calls `action` when this orderer next sends a frame of this kind, from within its turn. */
  atNextFrame(ordererId: number, kind: number, action: () => void): void {
    this.#frameActions.set(`${ordererId} ${kind}`, action);
  }

  // Links.

  /** Latency of a write that leaves now. */
  #drawLatencyMs(from: number, to: number): number {
    if (this.#mutedLinks.size > 0 && this.#mutedLinks.has(`${from} ${to}`))
      return Number.POSITIVE_INFINITY;
    const resumesAtMs = this.#stalledLinks.size > 0 && this.#stalledLinks.get(`${from} ${to}`);
    const stalledMs = (resumesAtMs || 0) - this.eventQueue.now;
    const latencyMsMax = this.areFaultsOver ? 1 : this.profile.travelMs;
    const { sitesMs = [0] } = this.profile;
    const distanceMs =
      (this.profile.distanceMs ?? 0) +
      Math.abs(sitesMs[from % sitesMs.length]! - sitesMs[to % sitesMs.length]!);
    const waitMs = Math.max(stalledMs, this.#links?.waitMs(from) ?? 0);
    return waitMs + distanceMs + this.random.network.between(0, latencyMsMax);
  }

  disconnect(a: number, b: number, durationMs: number): void {
    this.epochNetworks.disconnect(a, b);
    this.eventQueue.schedule(durationMs, () => this.epochNetworks.connect(a, b));
  }

  stallLink(from: number, to: number, durationMs: number): void {
    this.#stalledLinks.set(`${from} ${to}`, this.eventQueue.now + durationMs);
  }

  /** From now on nothing arrives in this direction, although the connection stays open. */
  muteLink(from: number, to: number): void {
    this.#mutedLinks.add(`${from} ${to}`);
  }

  /** False if the link has failed for good. Shorter faults concern only the transport, and not the API. */
  hasLink(a: number, b: number): boolean {
    const isMuted = this.#mutedLinks.has(`${a} ${b}`) || this.#mutedLinks.has(`${b} ${a}`);
    return !isMuted && !this.epochNetworks.isSevered(a, b);
  }

  /** Ends all faults, except those of Byzantine orderers and those that last for good. */
  endFaults(): void {
    this.areFaultsOver = true;
    this.#stalledLinks.clear();
    for (const { id } of this.orderers)
      for (let peer = 0; peer < id; peer++) this.epochNetworks.connect(id, peer);
    for (const orderer of this.orderers) {
      orderer.thaw();
      orderer.counter.endFaults();
      if (!orderer.mustRecover) continue;
      orderer.start();
      void orderer.scrub();
    }
  }

  // Observation.

  onByzantineAction(ordererId: number): void {
    this.countEvent(`${this.profile.byzantine.get(ordererId) ?? 'scripted'} byzantine`);
  }

  /** Observes what an orderer sends in one epoch. */
  observerFor(ordererId: number, { id, config }: Epoch): TransportObserver {
    const { checker } = this;
    const epoch = Buffer.from(id).toString('hex');
    const protocol = this.protocolOf(config.faultModel.name);
    const ordererAt = (position: number): number => (config.consenters[position]?.id ?? 0) - 1;
    /** The position of the origin follows the epoch's ID. */
    const onBatch = (bytes: Uint8Array): void => {
      if (config.settings.pruning === 'allowed')
        checker.envelopeChecker.onBatchSent(ordererAt(bytes[32] ?? -1), bytes);
    };
    return {
      onPayload: (bytes) => {
        this.trace(ordererId, 'payload', bytes);
        onBatch(bytes);
      },
      onIntercepted: (message) => {
        const isResponse = message.lane === 'frame' && message.kind === frameKinds.payloadResponse;
        if (isResponse || message.lane === 'payload') onBatch(Uint8Array.from(message.bytes));
      },
      onByzantineAction: () => this.onByzantineAction(ordererId),
      onProposal: (to, bytes) => {
        this.trace(ordererId, `proposal to ${to}`, bytes);
        checker.onProposalSent(ordererId, epoch, bytes);
      },
      onRegister: (to, bytes) => {
        this.trace(ordererId, `register to ${to}`, bytes);
        checker.onRegisterWritten(ordererId, epoch, bytes);
      },
      onFrame: (to, kind, bytes) => {
        this.trace(ordererId, `frame ${kind} to ${to}`, bytes);
        if (!this.faultyIds.has(ordererAt(to))) this.framesSent[ordererId]!++;
        checker.onFrameSent(ordererId, epoch, kind, bytes);
        const event = frameEvents.get(kind) ?? protocol.frameEvents.get(kind);
        if (event !== undefined) this.countEvent(event);
        if (this.#frameActions.size === 0) return;
        this.#frameActions.get(`${ordererId} ${kind}`)?.();
        this.#frameActions.delete(`${ordererId} ${kind}`);
      },
      onBan: (position, reason) => {
        const peer = ordererAt(position);
        this.trace(ordererId, `bans ${peer}: ${reason}`);
        this.countEvent('ban');
        checker.onAccusation(ordererId, peer, reason);
        const { banMs = 300 } = this.profile;
        this.eventQueue.schedule(banMs, () => this.epochNetworks.connect(ordererId, peer));
      },
    };
  }

  onLogEntry(ordererId: number, entry: Readonly<Record<string, unknown>>): void {
    this.trace(ordererId, JSON.stringify(entry));
    const event = logEvents.get(entry['message']);
    if (event !== undefined) this.countEvent(event);
    const accusation = readAccusation(entry);
    if (accusation === undefined) return;
    const { what, orderer, from } = entry;
    if (what !== undefined) this.countEvent(String(what));
    // The address of a simulated orderer is its number.
    const accused = typeof orderer === 'number' ? orderer - 1 : Number(from);
    // An orderer reports itself when it finds that it has lost its votes or its counter.
    if (accused === ordererId && this.orderers[ordererId]?.mayHaveAmnesia) return;
    if (!Number.isNaN(accused)) this.checker.onAccusation(ordererId, accused, accusation);
    else if (what === 'diverged' && !this.coalition.members.has(ordererId))
      this.addFailure(`orderer ${ordererId} diverged`);
    else if (this.faultyIds.size === 0)
      this.addFailure(`orderer ${ordererId} reported a fault, and none is faulty: ${accusation}`);
  }
}

const logEvents = new Map<unknown, string>([
  ['caught up', 'state transfer'],
  ['another config is in force', 'config in force'],
  ['speed limit begins', 'speed limit'],
  ['old blocks pruned', 'blocks pruned'],
  ['Merkle tree fetched', 'Merkle tree fetched'],
  ['invalid cosignature received', 'invalid cosignature received'],
  ['chain follower: skipped pruned blocks', 'pruned blocks skipped'],
]);

/** Frames of the stages that are only sent in exceptional situations. */
const frameEvents = new Map<number, string>([
  [frameKinds.payloadResponse, 'payload fetched'],
  [frameKinds.blocksResponse, 'blocks fetched'],
]);
