/**
 * A deterministic simulation of replicas that run the real core: virtual time in milliseconds, a
 * network that delays and loses messages, crashes with a restart from durable records, and
 * submitted batches. `random-run.ts` uses it.
 */
import { byzantineFaultModel } from '../../../ledger/fault-model.ts';
import type { CoreConfig } from '../../../orderer/consensus/pbft/config.ts';
import type { Input } from '../../../orderer/consensus/pbft/effect.ts';
import type { Message } from '../../../orderer/consensus/pbft/message.ts';
import type {
  CheckpointCertificate,
  Digest,
  Reference,
  ReplicaId,
  Sequence,
} from '../../../orderer/consensus/types.ts';
import { type ByzantineStrategy, twin } from './pbft-strategies.ts';
import { CoreChecker } from './core-checker.ts';
import { Random } from './random.ts';
import { SimulatedChain } from './simulated-chain.ts';
import { SimulatedCrypto } from './simulated-crypto.ts';
import { SimulatedReplica } from './simulated-replica.ts';

export type Settings = {
  readonly n: number;
  readonly seed: number;
  readonly window: number;
  readonly checkpointInterval: number;
  readonly depth: number;
  readonly viewTimeoutTicks: number;
  readonly fastPath?: boolean;
  readonly byzantine: ReadonlyMap<ReplicaId, ByzantineStrategy>;
};

export class SimulatedCoreCluster {
  readonly random: Random;
  readonly chain = new SimulatedChain();
  readonly crypto: SimulatedCrypto;
  readonly checker: CoreChecker;
  readonly replicas: readonly SimulatedReplica[];
  /** All replicas, and the second processes of twins. */
  readonly processes: readonly SimulatedReplica[];
  readonly byzantine: ReadonlyMap<ReplicaId, ByzantineStrategy>;
  readonly batches: Reference[] = [];
  now = 0;
  /** Maximum delay of a message, ms. */
  delayMax = 3;
  lossProbability = 0;
  /** Broken links, as `from to`. */
  readonly brokenLinks = new Set<string>();
  /** Messages that are dropped, as `kind from to`. */
  readonly droppedKinds = new Set<string>();
  /** Called with every input of a core, for recording. */
  onInput: (replica: ReplicaId, input: Input) => void = () => undefined;
  /** All proposals so far, by sequence. Byzantine replicas choose from these. */
  readonly proposedDigests = new Map<Sequence, Digest[]>();
  readonly #sentMessages = new Map<ReplicaId, Message[]>();
  readonly #scheduledActions = new Map<number, (() => void)[]>();

  constructor(settings: Settings) {
    const { n, seed, window, checkpointInterval, depth, viewTimeoutTicks, byzantine } = settings;
    this.random = new Random(seed);
    this.byzantine = byzantine;
    this.crypto = new SimulatedCrypto(n, byzantineFaultModel(n).quorum);
    const { fastPath = false } = settings;
    this.checker = new CoreChecker(
      new Set(byzantine.keys()),
      fastPath ? n - byzantine.size : undefined,
    );
    const common: Omit<CoreConfig, 'self'> = {
      ...byzantineFaultModel(n),
      window,
      checkpointInterval,
      depth,
      referencesMax: 4,
      blockEnvelopesMax: 100,
      blockBytesMax: 1000,
      uncertifiedBytesMax: 5000,
      viewTimeoutTicks,
      paceTicks: 1,
      statusTicks: 10,
      fastPath,
      digests: this.crypto,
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

  /** Runs an action after a delay in milliseconds, at least 1. */
  schedule(delay: number, action: () => void): void {
    const time = this.now + Math.max(1, delay);
    const actions = this.#scheduledActions.get(time);
    if (actions === undefined) this.#scheduledActions.set(time, [action]);
    else actions.push(action);
  }

  start(replica: ReplicaId): void {
    for (const process of this.processes) if (process.id === replica) process.start();
    this.checker.onStart(replica, this.replicas[replica]?.core?.lowWatermark ?? 0);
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

  send(process: SimulatedReplica, to: ReplicaId, message: Message): void {
    const { id: from, side } = process;
    this.checker.onSend(from, message, process.durableRecords);
    const strategy = this.byzantine.get(from);
    const messages =
      strategy === undefined ? [message] : strategy.rewrite(this, from, to, message, side);
    for (const forged of messages) {
      if (forged.kind === 'pre-prepare')
        this.recordProposal(forged.proposal.sequence, forged.digest);
      this.#transmit(from, to, forged);
    }
  }

  recordProposal(sequence: Sequence, digest: Digest): void {
    const digests = this.proposedDigests.get(sequence) ?? [];
    if (!digests.includes(digest)) digests.push(digest);
    this.proposedDigests.set(sequence, digests);
  }

  /** Messages that a Byzantine replica has stored to send again. */
  sentBy(byzantine: ReplicaId): Message[] {
    const sent = this.#sentMessages.get(byzantine) ?? [];
    this.#sentMessages.set(byzantine, sent);
    return sent;
  }

  #transmit(from: ReplicaId, to: ReplicaId, message: Message): void {
    const isLost =
      this.brokenLinks.has(`${from} ${to}`) ||
      this.droppedKinds.has(`${message.kind} ${from} ${to}`);
    if (isLost || this.random.chance(this.lossProbability)) return;
    this.#deliver(to, this.random.below(this.delayMax) + 1, () => {
      if (!this.crypto.isAuthentic(from, message)) return;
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
  submit(origin: ReplicaId, reach: (replica: ReplicaId) => boolean = () => true): void {
    const own = this.batches.filter((batch) => batch.origin === origin);
    const number = own.length + 1;
    const digest = `${origin}/${number}`;
    // A correct origin keeps within W numbers of its oldest unordered batch.
    const { core, point, config } = this.replicas[origin] as SimulatedReplica;
    const oldest = own.find((batch) => !point.ordered.has(batch.digest))?.number ?? number;
    if (core === undefined || number - oldest >= config.window) return;
    const reference = { origin, incarnation: 1, number, digest, count: 10, bytes: 100 };
    this.batches.push(reference);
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

  /** The highest sequence that a connected quorum, this replica included, has assembled. */
  builtInReach(replica: ReplicaId): Sequence {
    const built = this.replicas
      .filter(({ id }) => id === replica || (this.isLinked(replica, id) && !this.byzantine.has(id)))
      .map(({ core }) => core?.assembled ?? 0)
      .sort((a, b) => b - a);
    const { quorum } = byzantineFaultModel(this.replicas.length);
    return Math.min(this.replicas[replica]?.core?.assembled ?? 0, built[quorum - 1] ?? 0);
  }

  /** True if `replica` is connected to a correct one that has the chain up to this checkpoint. */
  hasChain(replica: ReplicaId, { sequence }: CheckpointCertificate): boolean {
    return this.correct.some(
      ({ id, ledgerSequence }) => ledgerSequence >= sequence && this.isLinked(replica, id),
    );
  }
}
