/**
 * The state of a Twins test (Bano et al., *Twins: BFT Systems Made Robust*, OPODIS 2021): the real
 * cores of n replicas and their pending messages, as plain data that can be copied to branch a run.
 * Some replicas are doubled: two correct processes with one identity, which together behave like a
 * Byzantine replica.
 */

import { byzantineFaultModel, type FaultModel } from '../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../orderer/consensus/config.ts';
import type { Effect } from '../../orderer/consensus/effect.ts';
import type { Input } from '../../orderer/consensus/input.ts';
import type { Protocol, Tagged } from '../../orderer/consensus/interface.ts';
import type {
  CheckpointCertificate,
  Digest,
  Reference,
  ReplicaId,
} from '../../orderer/consensus/types.ts';
import { type ChainPoint, SimulatedChain } from '../consensus/core-simulation/simulated-chain.ts';
import { checkVote, createUnanimity, type FastVote, type Unanimity } from './unanimity.ts';

/** A protocol without bytes and keys, and what the rounds need to know about it. */
export interface TwinsProtocol<State = unknown, Message = Tagged>
  extends Pick<Protocol<State, Message>, 'step' | 'status'> {
  /** Plain data. A property `config` is shared by all copies, and so is each object with a `kind`. */
  initialState(config: ReplicaConfig, certificate: CheckpointCertificate): State;
  sign(message: Message, signer: ReplicaId): Message;
  /** True for proposals and votes, and false for the messages that change the view. */
  isOrderMessage(message: Message): boolean;
  /** The vote in this message, if it is one that decides on the fast path when all cast it. */
  fastVoteOf(message: Message): FastVote | undefined;
  /** Lets the view timeouts expire at the next tick. */
  expireTimers(state: State): void;
}

export type Setup = {
  readonly protocol: TwinsProtocol;
  readonly n: number;
  /** The replicas that are doubled. */
  readonly twins: readonly ReplicaId[];
  readonly fastPath: boolean;
};

/** By process: the replica id that it uses. */
export type Identities = readonly ReplicaId[];

type PendingMessage = { readonly from: number; readonly to: number; readonly message: Tagged };

export type Cluster = {
  readonly identities: Identities;
  readonly protocol: TwinsProtocol;
  /** By process: the state of its replica. */
  readonly cores: readonly unknown[];
  readonly points: ChainPoint[];
  pending: PendingMessage[];
  /** Decisions of correct replicas, by sequence. */
  readonly decided: Map<number, Digest>;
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
  return { origin, incarnation: 1, number: 1, digest: `${'abcdefg'[origin]}`, count: 1, bytes: 1 };
}

/**
 * A cluster in its initial state. Correct replicas have two batches. Each of two twins has one of
 * them, so that they propose different batches as primary.
 */
export function createCluster({ protocol, n, twins, fastPath }: Setup): Cluster {
  const identities = [...Array.from({ length: n }, (_, id) => id), ...twins];
  const certificate = { ...chain.genesis, signatures: [] };
  const cluster: Cluster = {
    protocol,
    identities,
    cores: identities.map((self) =>
      protocol.initialState({ ...common, ...byzantineFaultModel(n), self, fastPath }, certificate),
    ),
    points: identities.map(() => chain.genesis),
    pending: [],
    decided: new Map(),
    unanimity: fastPath ? createUnanimity(n - twins.length) : undefined,
  };
  for (const process of identities.keys()) {
    const batches = [batch(0), batch(1)];
    const initialBatches = isTwin(cluster, process)
      ? batches.slice(process < n ? 0 : 1).slice(0, 1)
      : batches;
    for (const reference of initialBatches)
      applyInput(cluster, process, { kind: 'ready', reference });
  }
  return cluster;
}

function isTwin({ identities }: Cluster, process: number): boolean {
  const id = identities[process];
  return identities.indexOf(id as number) !== identities.lastIndexOf(id as number);
}

/** Passes an input to a process and executes the effects. Its messages become pending. */
export function applyInput(cluster: Cluster, process: number, input: Input<Tagged>): void {
  const inputs = [input];
  for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
    for (const effect of cluster.protocol.step(cluster.cores[process], next))
      inputs.push(...applyEffect(cluster, process, effect));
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
      const vote = cluster.protocol.fastVoteOf(message);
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
    case 'fetch':
      return effect.references.map((reference) => ({ kind: 'ready', reference }));
    case 'decide': {
      const { sequence, digest, proposal } = effect;
      if (!isTwin(cluster, from)) {
        const previous = cluster.decided.get(sequence) ?? digest;
        if (previous !== digest)
          throw new Error(`fork: replica ${self} decided "${digest}", not "${previous}"`);
        cluster.decided.set(sequence, digest);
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
  const { protocol, identities, points, cores } = cluster;
  const builtSequences = new Map<ReplicaId, number>();
  for (const [process, id] of identities.entries())
    builtSequences.set(
      id,
      Math.max(builtSequences.get(id) ?? 0, (points[process] as ChainPoint).sequence),
    );
  const { quorum } = protocol.status(cores[0]).faultModel;
  const certified = [...builtSequences.values()].sort((a, b) => b - a)[quorum - 1] as number;
  for (const process of identities.keys())
    applyInput(cluster, process, { kind: 'certified', sequence: certified });
}
