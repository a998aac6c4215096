/**
 * The real cores of all correct replicas, which go through views in lockstep, about one sequence.
 * `phases.ts` defines what the network and Byzantine replicas may do. This file checks that there
 * is one decision, and that no correct replica is reported as faulty.
 */
import { byzantineFaultModel } from '../../../ledger/fault-model.ts';
import type { Effect, Input, Message } from '../../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../../orderer/consensus/pbft/restore.ts';
import type { CoreConfig, Replica } from '../../../orderer/consensus/pbft/state.ts';
import { step } from '../../../orderer/consensus/pbft/step.ts';
import { findSlot } from '../../../orderer/consensus/shared/state.ts';
import type { Digest, ReplicaId, View } from '../../../orderer/consensus/types.ts';
import { deepCopy } from '../../twins/cluster-copy.ts';
import { initialStatus } from '../fixtures.ts';
import { digests, proposalOf } from '../readable-digests.ts';

const sequence = 1;
const genesis = { sequence: 0, height: 1, tip: 'genesis', state: 'genesis', signatures: [] };

type Setup = {
  readonly n: number;
  readonly byzantine: readonly ReplicaId[];
  readonly fastPath: boolean;
};

/** `uncertifiedBytesMax` is 1, so that no second sequence is proposed. */
export function configOf(n: number, self: ReplicaId, fastPath = false): CoreConfig {
  return {
    ...byzantineFaultModel(n),
    self,
    fastPath,
    window: 2,
    checkpointInterval: 1,
    depth: 1,
    referencesMax: 1,
    blockEnvelopesMax: 1,
    blockBytesMax: 1,
    uncertifiedBytesMax: 1,
    viewTimeoutTicks: 1,
    paceTicks: 1,
    statusTicks: 1,
    digests,
  };
}

/** Messages about the sequence and about views. */
type ViewMessage = Extract<
  Message,
  { kind: 'pre-prepare' | 'prepare' | 'commit' | 'view-change' | 'new-view' }
>;

/** The digest of a proposal with a batch of this replica. */
export function proposalBy(replica: ReplicaId, number = 1): Digest {
  return `${sequence} [${String.fromCharCode(97 + replica)}/${number}]`;
}

export class Lockstep {
  readonly n: number;
  readonly byzantine: readonly ReplicaId[];
  readonly fastPath: boolean;
  /** The current view, or the one that the replicas request. */
  view: View = 0;
  /** Correct replicas only. Clones share cores: each is copied before its first change. */
  readonly #cores: Map<ReplicaId, Replica>;
  readonly #copiedCores = new Set<ReplicaId>();
  /** Messages of correct replicas, oldest first. */
  #sent: readonly { readonly from: ReplicaId; readonly message: ViewMessage }[] = [];
  #decided: Digest | undefined;
  /** The choices so far, for error messages. */
  #history: readonly string[] = [];

  constructor({ n, byzantine, fastPath }: Setup, from?: Lockstep) {
    this.n = n;
    this.byzantine = byzantine;
    this.fastPath = fastPath;
    this.#cores = new Map(from === undefined ? [] : from.#cores);
    if (from !== undefined) return;
    for (let self = 0; self < n; self++) {
      if (byzantine.includes(self)) continue;
      this.#cores.set(self, initialState(configOf(n, self, fastPath), { certificate: genesis }));
    }
    for (const self of this.correct) this.#providePayload(self, proposalBy(self));
  }

  clone(): Lockstep {
    const clone = new Lockstep(this, this);
    this.#copiedCores.clear();
    clone.view = this.view;
    clone.#sent = this.#sent;
    clone.#decided = this.#decided;
    clone.#history = this.#history;
    return clone;
  }

  log(event: string): void {
    this.#history = [...this.#history, event];
  }

  get history(): string {
    return this.#history.join('; ');
  }

  /** States with the same key have the same future: messages of earlier views do not count. */
  get key(): string {
    const states = [...this.#cores].map(([self, core]) => [
      core.view === this.view ? (this.acceptedBy(self) ?? null) : 'away',
      findSlot(core, sequence)?.prepared,
      findSlot(core, sequence)?.prePrepared,
      core.decided,
    ]);
    // What the next primary could propose.
    const ready = this.#cores.get((this.view + 1) % this.n)?.pool.batches.keys();
    return JSON.stringify([states, this.#decided, [...(ready ?? [])].sort()]);
  }

  /** What a replica has decided, or could decide fast with the votes of the Byzantine ones. */
  get decided(): Digest | undefined {
    return this.#decided;
  }

  get correct(): readonly ReplicaId[] {
    return [...this.#cores.keys()];
  }

  /** Correct replicas in this view. */
  get replicasInView(): readonly ReplicaId[] {
    return this.correct.filter((replica) => this.#cores.get(replica)?.view === this.view);
  }

  get primary(): ReplicaId {
    return this.view % this.n;
  }

  /** Messages that correct replicas sent in this view, or to begin it. */
  messagesOf<K extends ViewMessage['kind']>(kind: K): Extract<ViewMessage, { kind: K }>[] {
    return this.#sent.flatMap(({ message }) =>
      message.kind === kind && message.view === this.view
        ? [message as Extract<ViewMessage, { kind: K }>]
        : [],
    );
  }

  /** Every proposal that a correct replica proposed or voted for. */
  get proposals(): readonly Digest[] {
    const digests = this.#sent.flatMap(({ message }) =>
      'digest' in message ? message.digest : [],
    );
    return [...new Set(digests)].sort();
  }

  /** The digest that a replica has accepted in this view. */
  acceptedBy(replica: ReplicaId): Digest | undefined {
    const slot = findSlot(this.#cores.get(replica) as Replica, sequence);
    return slot?.acceptedView === this.view ? slot.accepted : undefined;
  }

  decidedBy(replica: ReplicaId): Digest | undefined {
    return findSlot(this.#cores.get(replica) as Replica, sequence)?.decided;
  }

  deliver(to: ReplicaId, from: ReplicaId, message: Message): void {
    this.#input(to, { kind: 'message', from, message });
  }

  /** Delivers this proposal, and its payload, as from the primary of this view. */
  propose(to: ReplicaId, digest: Digest): void {
    const { view, primary } = this;
    this.#providePayload(to, digest);
    this.deliver(to, primary, { kind: 'pre-prepare', view, proposal: proposalOf(digest), digest });
  }

  /** Delivers all votes of this view to these replicas. */
  deliverVotes(to: readonly ReplicaId[]): void {
    const votes = this.#sent.filter(
      ({ message }) =>
        (message.kind === 'prepare' || message.kind === 'commit') && message.view === this.view,
    );
    const { proposals } = this;
    for (const self of to) {
      for (const digest of proposals) this.#providePayload(self, digest);
      for (const { from, message } of votes) if (from !== self) this.deliver(self, from, message);
    }
  }

  /** All Byzantine replicas vote for a digest that each of these is closest to decide. */
  castByzantineVotes(targets: readonly ReplicaId[]): void {
    const [committed] = this.messagesOf('commit');
    for (const self of targets) {
      const digest = committed?.digest ?? this.acceptedBy(self);
      if (digest === undefined) continue;
      const vote = { view: this.view, sequence, digest };
      for (const voter of this.byzantine)
        for (const kind of ['prepare', 'commit'] as const)
          this.deliver(self, voter, { kind, ...vote });
    }
  }

  /** All replicas leave the view: each receives a status of the others that says so. */
  changeView(): void {
    const status = { ...initialStatus, view: this.view, requestedView: this.view + 1 };
    this.view++;
    for (const self of this.correct)
      for (let from = 0; from < this.n; from++) if (from !== self) this.deliver(self, from, status);
  }

  /** Delivers the payload of a proposal, and the proposal itself, in case it is needed. */
  #providePayload(to: ReplicaId, digest: Digest): void {
    const proposal = proposalOf(digest);
    for (const reference of proposal.references) this.#input(to, { kind: 'ready', reference });
    this.deliver(to, to, { kind: 'proposal-response', proposal, digest });
  }

  #input(self: ReplicaId, input: Input): void {
    let core = this.#cores.get(self) as Replica;
    if (!this.#copiedCores.has(self)) {
      core = deepCopy(core);
      this.#cores.set(self, core);
      this.#copiedCores.add(self);
    }
    for (const effect of step(core, input)) this.#execute(self, effect);
  }

  #execute(self: ReplicaId, effect: Effect): void {
    switch (effect.kind) {
      case 'sign':
        this.deliver(self, self, { ...effect.message, proof: 'signed' });
        return;
      case 'multicast':
        this.#recordSent(self, effect.message);
        return;
      case 'decide':
        if (effect.sequence === sequence) this.#recordDecision(`replica ${self}`, effect.digest);
        return;
      case 'report': {
        const { code, replica } = effect.fault;
        if (replica === undefined || !this.#cores.has(replica)) return;
        throw new Error(`replica ${self} reports correct replica ${replica}: ${code}`);
      }
      default:
    }
  }

  #recordDecision(decider: string, digest: Digest): void {
    this.#decided ??= digest;
    if (digest !== this.#decided)
      throw new Error(`fork: ${decider} decides ${digest}, not ${this.#decided}`);
  }

  #recordSent(from: ReplicaId, message: Message): void {
    switch (message.kind) {
      case 'pre-prepare':
        if (message.proposal.sequence !== sequence) return;
        break;
      case 'prepare':
      case 'commit':
        if (message.sequence !== sequence) return;
        break;
      case 'view-change':
      case 'new-view':
        break;
      default:
        return;
    }
    this.#sent = [...this.#sent, { from, message }];
    if (!this.fastPath || message.kind !== 'prepare') return;
    const votes = this.messagesOf('prepare').filter(({ digest }) => digest === message.digest);
    if (votes.length === this.#cores.size) this.#recordDecision('the fast path', message.digest);
  }
}
