/**
 * The state of a Twins test (Bano et al., *Twins: BFT Systems Made Robust*, OPODIS 2021): the real
 * cores of n replicas and their pending messages, as plain data that can be copied to branch a run.
 * Some replicas are doubled: two correct processes with one identity, which together behave like a
 * Byzantine replica. A cluster without twins has journals instead, and its processes can restart.
 */

import type { CounterState } from '../../counter/counter.ts';
import type { Report } from '../../counter/interface.ts';
import { type FaultModel, type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../orderer/consensus/config.ts';
import type { Effect } from '../../orderer/consensus/effect.ts';
import type { Input } from '../../orderer/consensus/input.ts';
import type { Protocol, Tagged } from '../../orderer/consensus/interface.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import type { Proposal, Reference, ReplicaId } from '../../orderer/consensus/types.ts';
import {
  type ChainPoint,
  digestOfText,
  SimulatedChain,
  textOfDigest,
} from '../consensus/core-simulation/simulated-chain.ts';
import {
  callCounter,
  epochOf,
  newCounter,
} from '../consensus/core-simulation/simulated-counters.ts';
import { holdBack, type Journal, sync } from './journal.ts';
import { checkVote, createUnanimity, type FastVote, type Unanimity } from './unanimity.ts';

/** A protocol without bytes and keys, and what the rounds need to know about it. */
export interface TwinsProtocol<
  State extends SharedState = SharedState,
  Message = Tagged,
  Record = Tagged,
> extends Pick<Protocol<State, Message, Record>, 'step' | 'records'> {
  readonly model: FaultModelName;
  /** Plain data. A property `config` is shared by all copies, and so is each object with a `kind`. */
  restore(config: ReplicaConfig, records: readonly Record[]): State;
  sign(message: Message, signer: ReplicaId): Message;
  /** True for proposals and votes, and false for the messages that change the view. */
  isOrderMessage(message: Message): boolean;
  /** The vote in this message, if it is one that decides on the fast path when all cast it. */
  fastVoteOf?(message: Message): FastVote | undefined;
  /** The message that a Byzantine host makes of each report of its counter, even one that its core does not expect. */
  messageOf?(report: Report): Message;
}

export type Setup = {
  readonly protocol: TwinsProtocol;
  readonly n: number;
  /** The replicas that are doubled. */
  readonly twins: readonly ReplicaId[];
  readonly fastPath?: boolean;
  /** True if each of two twins has a copy of their counter. The fault model `hybrid` excludes that. */
  readonly areCountersCopied?: boolean;
};

/** By process: the replica id that it uses. */
export type Identities = readonly ReplicaId[];

type PendingMessage = { readonly from: number; readonly to: number; readonly message: Tagged };

export type Cluster = {
  readonly identities: Identities;
  readonly protocol: TwinsProtocol;
  /** By process: the state of its replica. */
  readonly cores: SharedState[];
  /** By process. Undefined in a cluster with twins. */
  readonly journals: readonly Journal[] | undefined;
  /** By replica, unless twins have a copy each. Empty unless the fault model is `hybrid`. */
  readonly counters: CounterState[];
  readonly points: ChainPoint[];
  pending: PendingMessage[];
  /** Decisions of correct replicas, by sequence. */
  readonly decided: Map<number, string>;
  /** Undefined without the fast path. */
  readonly unanimity: Unanimity | undefined;
};

const chain = new SimulatedChain();

const common: Omit<ReplicaConfig, 'self' | keyof FaultModel> = {
  window: 4,
  checkpointInterval: 2,
  depth: 2,
  referencesMax: 1,
  blockEnvelopesMax: 1,
  blockBytesMax: 1,
  uncertifiedBytesMax: 100,
  viewTimeoutTicks: 1000,
  paceTicks: 1,
  statusTicks: 1,
};

function batch(origin: ReplicaId): Reference {
  const digest = digestOfText(`${'abcdefg'[origin]}`);
  return { origin, incarnation: 1, number: 1, digest, count: 1, bytes: 1 };
}

/** `1 a`, `2 null`. Equal proposals of different processes have equal texts. */
export const proposalText = ({ sequence, references }: Proposal): string =>
  `${sequence} ${references.map(({ digest }) => textOfDigest(digest)).join(' ') || 'null'}`;

/**
 * A cluster in its initial state. Correct replicas have two batches. Each of two twins has one of
 * them, so that they propose different batches as primary.
 */
export function createCluster(setup: Setup): Cluster {
  const { protocol, n, twins, fastPath = false } = setup;
  const identities = [...Array.from({ length: n }, (_, id) => id), ...twins];
  const model = faultModelOf(protocol.model, n);
  const counters = setup.areCountersCopied ? identities.length : n;
  const cluster: Cluster = {
    protocol,
    identities,
    cores: identities.map((self) => protocol.restore({ ...common, ...model, self, fastPath }, [])),
    journals: twins.length > 0 ? undefined : identities.map(() => ({ durable: [], waiting: [] })),
    counters: model.name === 'hybrid' ? Array.from({ length: counters }, () => newCounter) : [],
    points: identities.map(() => chain.genesis),
    pending: [],
    decided: new Map(),
    unanimity: fastPath ? createUnanimity(n - twins.length) : undefined,
  };
  // No round is spent on the check for old copies of the journal.
  for (const core of cluster.cores) core.isAwaitingPeerHistory = false;
  for (const process of identities.keys()) addBatches(cluster, process);
  return cluster;
}

function addBatches(cluster: Cluster, process: number): void {
  const { config } = cluster.cores[process] as SharedState;
  const { ordered } = cluster.points[process] as ChainPoint;
  const origins = isTwin(cluster, process) ? [process < config.n ? 0 : 1] : [0, 1];
  for (const reference of origins.map(batch))
    if (!ordered.has(reference.digest)) applyInput(cluster, process, { kind: 'ready', reference });
}

/** The process loses what is not durable, and starts from its journal. */
export function restart(cluster: Cluster, process: number): void {
  const journal = cluster.journals?.[process];
  if (journal === undefined) throw new Error('a cluster with twins has no restarts');
  journal.waiting = [];
  const { config } = cluster.cores[process] as SharedState;
  const core = cluster.protocol.restore(config, journal.durable);
  cluster.cores[process] = core;
  cluster.points[process] = chain.at(core.stableCheckpoint.state) as ChainPoint;
  addBatches(cluster, process);
}

/** Completes the writes of all journals, and executes the effects that waited for them. */
export function syncJournals(cluster: Cluster): void {
  for (const [process, journal] of cluster.journals?.entries() ?? []) {
    const inputs = sync(journal).flatMap((effect) => applyEffect(cluster, process, effect));
    for (const input of inputs) applyInput(cluster, process, input);
  }
}

function isTwin({ identities }: Cluster, process: number): boolean {
  const id = identities[process];
  return identities.indexOf(id as number) !== identities.lastIndexOf(id as number);
}

/** Passes an input to a process and executes the effects. Its messages become pending. */
export function applyInput(cluster: Cluster, process: number, input: Input<Tagged>): void {
  const { protocol, cores, journals } = cluster;
  const journal = journals?.[process];
  const inputs = [input];
  for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
    for (const effect of protocol.step(cores[process] as SharedState, next)) {
      if (journal !== undefined && holdBack(journal, protocol.records, effect)) continue;
      inputs.push(...applyEffect(cluster, process, effect));
    }
  }
}

function applyEffect(
  cluster: Cluster,
  from: number,
  effect: Effect<Tagged, Tagged>,
): Input<Tagged>[] {
  const self = cluster.identities[from] as ReplicaId;
  switch (effect.kind) {
    case 'send':
    case 'multicast': {
      const { message } = effect;
      const vote = cluster.protocol.fastVoteOf?.(message);
      if (cluster.unanimity !== undefined && vote !== undefined && !isTwin(cluster, from))
        checkVote(cluster.unanimity, self, vote);
      for (const [to, id] of cluster.identities.entries()) {
        const isRecipient = effect.kind === 'send' ? id === effect.to : id !== self;
        if (isRecipient) cluster.pending.push({ from, to, message });
      }
      return [];
    }
    case 'sign':
      return [
        { kind: 'message', from: self, message: cluster.protocol.sign(effect.message, self) },
      ];
    case 'call-counter': {
      const { counters, protocol, cores } = cluster;
      const index = from < counters.length ? from : self;
      const epoch = epochOf((cores[from] as SharedState).config.n);
      const { state, answer } = callCounter(
        epoch,
        self,
        counters[index] as CounterState,
        effect.call,
      );
      counters[index] = state;
      const message = answer.kind === 'report' ? protocol.messageOf?.(answer.report) : undefined;
      if (message !== undefined && isTwin(cluster, from))
        applyEffect(cluster, from, { kind: 'multicast', message });
      return [{ kind: 'counter-answered', answer }];
    }
    case 'fetch':
      return effect.references.map((reference) => ({ kind: 'ready', reference }));
    case 'decide': {
      const { sequence, digest, proposal } = effect;
      if (!isTwin(cluster, from)) {
        const text = proposalText(proposal);
        const previous = cluster.decided.get(sequence) ?? text;
        if (previous !== text)
          throw new Error(`fork: replica ${self} decided "${text}", not "${previous}"`);
        cluster.decided.set(sequence, text);
      }
      const next = chain.append(cluster.points[from] as ChainPoint, digest, proposal);
      cluster.points[from] = next.point;
      const { height, tip, state } = next.point;
      const { effective, obsolete } = next;
      return [{ kind: 'assembled', sequence, height, tip, state, effective, obsolete }];
    }
    case 'catch-up': {
      const { certificate } = effect;
      cluster.points[from] = chain.at(certificate.state) as ChainPoint;
      return [{ kind: 'caught-up', certificate, obsolete: [] }];
    }
    default:
      return [];
  }
}

/** Certifies the sequences that a quorum has assembled. */
export function certify(cluster: Cluster): void {
  const { identities, points, cores } = cluster;
  const builtSequences = new Map<ReplicaId, number>();
  for (const [process, id] of identities.entries())
    builtSequences.set(
      id,
      Math.max(builtSequences.get(id) ?? 0, (points[process] as ChainPoint).sequence),
    );
  const { quorum } = cores[0] as SharedState;
  const certified = [...builtSequences.values()].sort((a, b) => b - a)[quorum - 1] as number;
  // A process whose decision still waits for its journal has no block to certify.
  for (const [process, { sequence }] of points.entries())
    applyInput(cluster, process, { kind: 'certified', sequence: Math.min(certified, sequence) });
}
