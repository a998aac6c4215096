/**
 * A deterministic simulation of replicas that run the real core: virtual time in milliseconds, a
 * network that delays and loses messages, crashes with a restart from durable records, and
 * submitted batches. `random-run.ts` uses it.
 */
import { type FaultModel, faultModelOf } from '../../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import type { Tagged } from '../../../orderer/consensus/interface.ts';
import type { Checkpoint } from '../../../orderer/consensus/shared/message.ts';
import type {
  CheckpointCertificate,
  Digest,
  Reference,
  ReplicaId,
  Sequence,
} from '../../../orderer/consensus/types.ts';
import { type ByzantineStrategy, silent, twin } from './byzantine-strategy.ts';
import { CoreChecker } from './core-checker.ts';
import { Random } from './random.ts';
import { digestOfText, SimulatedChain } from './simulated-chain.ts';
import { SimulatedReplica } from './simulated-replica.ts';
import type { CoreDriver, Variant } from './variant.ts';

export type Settings = {
  readonly n: number;
  readonly seed: number;
  readonly window: number;
  readonly checkpointInterval: number;
  readonly depth: number;
  readonly viewTimeoutTicks: number;
  readonly variant: Variant;
  readonly byzantine: ReadonlyMap<ReplicaId, ByzantineStrategy>;
};

export const referencesMax = 4;

export class SimulatedCoreCluster<Driver extends CoreDriver = CoreDriver> {
  readonly random: Random;
  readonly chain = new SimulatedChain();
  readonly model: FaultModel;
  readonly driver: Driver;
  readonly checker: CoreChecker;
  readonly replicas: readonly SimulatedReplica[];
  /** All replicas, and the second processes of twins. */
  readonly processes: readonly SimulatedReplica[];
  readonly byzantine: ReadonlyMap<ReplicaId, ByzantineStrategy>;
  readonly batches: Reference[] = [];
  /** The batches that contain a config. None of them takes effect. */
  readonly configs = new Set<Digest>();
  now = 0;
  /** True once the faults have ended, except those of Byzantine replicas. */
  isHealed = false;
  /** Maximum delay of a message, ms. */
  delayMax = 3;
  lossProbability = 0;
  /** Of a crash between a durable write and the counter's call, or between the call and its answer. */
  callCrashProbability = 0;
  /** Broken links, as `from to`. */
  readonly brokenLinks = new Set<string>();
  /** Messages that are dropped, as `kind from to`. */
  readonly droppedKinds = new Set<string>();
  readonly #sentMessages = new Map<ReplicaId, Tagged[]>();
  readonly #scheduledActions = new Map<number, (() => void)[]>();

  constructor(settings: Settings) {
    const { n, seed, window, checkpointInterval, depth, viewTimeoutTicks, byzantine } = settings;
    this.random = new Random(seed);
    this.byzantine = byzantine;
    const { model, fastPath, createDriver } = settings.variant;
    this.model = faultModelOf(model, n);
    this.checker = new CoreChecker(new Set(byzantine.keys()));
    this.driver = createDriver(this.model, this.checker) as Driver;
    const common: Omit<ReplicaConfig, 'self'> = {
      ...this.model,
      window,
      checkpointInterval,
      depth,
      referencesMax,
      blockEnvelopesMax: 100,
      blockBytesMax: 1000,
      uncertifiedBytesMax: 5000,
      viewTimeoutTicks,
      paceTicks: 1,
      statusTicks: 10,
      fastPath,
    };
    this.replicas = Array.from(
      { length: n },
      (_, self) => new SimulatedReplica(this, { ...common, self }),
    );
    const twins = [...byzantine].filter(([, strategy]) => strategy === twin);
    this.processes = [
      ...this.replicas,
      ...twins.map(([self]) => new SimulatedReplica(this, { ...common, self }, 1)),
    ];
  }

  get correct(): readonly SimulatedReplica[] {
    return this.replicas.filter(({ id }) => !this.byzantine.has(id));
  }

  /** True if all correct replicas have ordered all their batches, and have all decisions that any of them ever had. */
  get isAllOrdered(): boolean {
    const [first] = this.correct;
    return this.correct.every(
      ({ point, payloads }) =>
        point.sequence === first?.point.sequence &&
        point.sequence >= this.checker.lastDecided &&
        // Not the batches that a liar forges for a proposal: in an orderer, `payload/` offers or ends these.
        this.batches.every(({ digest }) => !payloads.has(digest) || point.ordered.has(digest)),
    );
  }

  describePositions(): string {
    const positions = this.correct.map(({ id, core }) => {
      const { view, requestedView, lowWatermark, decided, accepted } = core ?? {};
      return `${id}: view ${view}/${requestedView} low ${lowWatermark} decided ${decided} accepted ${accepted}`;
    });
    return positions.join('; ');
  }

  /** Runs an action after a delay in milliseconds, at least 1. */
  schedule(delay: number, action: () => void): void {
    const time = this.now + Math.max(1, delay);
    const actions = this.#scheduledActions.get(time);
    if (actions === undefined) this.#scheduledActions.set(time, [action]);
    else actions.push(action);
  }

  start(replica: ReplicaId): void {
    for (const process of this.processes) if (process.id === replica) process.start();
  }

  /** Advances time; stops early when `isDone`. Returns false if it never was. */
  run(durationMs: number, isDone: () => boolean = () => false): boolean {
    for (const end = this.now + durationMs; this.now < end; this.now++) {
      for (const action of this.#scheduledActions.get(this.now) ?? []) action();
      this.#scheduledActions.delete(this.now);
      for (const process of this.processes) process.advanceTime();
      if (this.now % 20 === 0) {
        this.#spreadPayload();
        if (isDone()) return true;
      }
    }
    return isDone();
  }

  isLinked(a: ReplicaId, b: ReplicaId): boolean {
    const isUp = this.replicas[a]?.core !== undefined && this.replicas[b]?.core !== undefined;
    return isUp && !this.brokenLinks.has(`${a} ${b}`) && !this.brokenLinks.has(`${b} ${a}`);
  }

  send(process: SimulatedReplica, to: ReplicaId, message: Tagged): void {
    const { id: from, side } = process;
    const strategy = this.byzantine.get(from);
    if (strategy === undefined) this.#checkSend(process, message);
    for (const sent of strategy?.rewrite(this, from, to, message, side) ?? [message]) {
      this.driver.observe(sent);
      this.#transmit(from, to, sent);
    }
  }

  #checkSend({ id, durableRecords }: SimulatedReplica, message: Tagged): void {
    this.driver.checkSend(id, message, durableRecords);
    if (message.kind !== 'checkpoint') return;
    const { sequence, state } = message as Checkpoint;
    this.checker.checkSentOnce(id, `checkpoint ${sequence}`, state);
  }

  /** Messages that a Byzantine replica has stored to send again. */
  sentBy(byzantine: ReplicaId): Tagged[] {
    const sent = this.#sentMessages.get(byzantine) ?? [];
    this.#sentMessages.set(byzantine, sent);
    return sent;
  }

  #transmit(from: ReplicaId, to: ReplicaId, message: Tagged): void {
    const isLost =
      this.brokenLinks.has(`${from} ${to}`) ||
      this.droppedKinds.has(`${message.kind} ${from} ${to}`);
    if (isLost || this.random.chance(this.lossProbability)) return;
    this.#deliver(to, this.random.below(this.delayMax) + 1, () => {
      if (!this.driver.isAuthentic(from, message)) return;
      for (const process of this.processes) {
        if (process.id === to) process.input({ kind: 'message', from, message });
      }
    });
  }

  /** Delivers after a delay; to a paused replica, when it resumes. */
  #deliver(to: ReplicaId, delay: number, action: () => void): void {
    this.schedule(delay, () => {
      const rest = (this.replicas[to]?.pausedUntil ?? 0) - this.now;
      if (rest > 0) this.#deliver(to, rest, action);
      else action();
    });
  }

  /** Seals a batch at this origin and pushes it to the replicas that `reach` selects. */
  submit(
    origin: ReplicaId,
    reach: (replica: ReplicaId) => boolean = () => true,
    isConfig = false,
  ): void {
    const own = this.batches.filter((batch) => batch.origin === origin);
    const number = own.length + 1;
    const digest = digestOfText(`${origin}/${number}`);
    // A correct origin keeps within W numbers of its oldest unordered batch.
    const { core, point, config } = this.replicas[origin] as SimulatedReplica;
    const oldest = own.find((batch) => !point.ordered.has(batch.digest))?.number ?? number;
    if (core === undefined || number - oldest >= config.window) return;
    const reference = { origin, incarnation: 1, number, digest, count: 10, bytes: 100 };
    this.batches.push(reference);
    if (isConfig) this.configs.add(digest);
    for (const process of this.processes) {
      const { id } = process;
      if (!reach(id) || (id !== origin && this.random.chance(this.lossProbability))) continue;
      const delay = id === origin ? 0 : this.random.below(this.delayMax) + 1;
      this.#deliver(id, delay, () => {
        if (process.core !== undefined) process.addPayload(reference);
      });
    }
  }

  /**
   * Replicas fetch attested batches: give each one the batches of the correct replicas it is
   * connected to.
   */
  #spreadPayload(): void {
    for (const { id, core, payloads, point } of this.correct) {
      if (core === undefined) continue;
      for (const reference of this.batches) {
        const { digest } = reference;
        if (payloads.has(digest) || point.ordered.has(digest)) continue;
        if (this.holdsPayload(id, digest)) this.replicas[id]?.addPayload(reference);
      }
    }
  }

  /** True if `replica` is connected to a correct one that has this batch. */
  holdsPayload(replica: ReplicaId, digest: Digest): boolean {
    return this.correct.some(
      ({ id, payloads }) => payloads.has(digest) && this.isLinked(replica, id),
    );
  }

  /**
   * The highest sequence that a connected quorum, this replica included, has assembled. Byzantine
   * replicas sign blocks for half of the replicas, until the other faults end.
   */
  builtInReach(replica: ReplicaId): Sequence {
    const signs = (id: ReplicaId): boolean => {
      const strategy = this.byzantine.get(id);
      if (strategy?.isSigningBlocks !== undefined) return strategy.isSigningBlocks();
      return strategy === undefined || (strategy !== silent && !this.isHealed && replica % 2 === 0);
    };
    const built = this.replicas
      .filter(({ id }) => id === replica || (this.isLinked(replica, id) && signs(id)))
      .map(({ core }) => core?.assembled ?? 0)
      .sort((a, b) => b - a);
    const { quorum } = this.model;
    return Math.min(this.replicas[replica]?.core?.assembled ?? 0, built[quorum - 1] ?? 0);
  }

  /** True if `replica` is connected to a correct one that has the chain up to this checkpoint. */
  hasChain(replica: ReplicaId, { sequence }: CheckpointCertificate): boolean {
    return this.correct.some(
      ({ id, ledgerSequence }) => ledgerSequence >= sequence && this.isLinked(replica, id),
    );
  }
}
