/**
 * The state of a Twins test (Bano et al., *Twins: BFT Systems Made Robust*, OPODIS 2021): the real
 * cores of n replicas and their pending messages, as plain data that can be copied to branch a run.
 * Some replicas are doubled: two correct processes with one identity, which together behave like a
 * Byzantine replica.
 */
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import type { CoreConfig } from '../../orderer/consensus/pbft/config.ts';
import type { Effect, Input } from '../../orderer/consensus/pbft/effect.ts';
import { initialState } from '../../orderer/consensus/pbft/initial-state.ts';
import type { Message, ViewChange } from '../../orderer/consensus/pbft/message.ts';
import { nthHighest } from '../../orderer/consensus/pbft/quorum.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import type { Digest, Proposal, Reference, ReplicaId } from '../../orderer/consensus/types.ts';
import { type ChainPoint, SimulatedChain } from '../consensus/core-simulation/simulated-chain.ts';

/** By process: the replica id that it uses. */
export type Identities = readonly ReplicaId[];

type PendingMessage = { readonly from: number; readonly to: number; readonly message: Message };

export type Cluster = {
  readonly identities: Identities;
  readonly cores: readonly Replica[];
  readonly points: ChainPoint[];
  pending: PendingMessage[];
  /** Decisions of correct replicas, by sequence. */
  readonly decided: Map<number, Digest>;
};

const chain = new SimulatedChain();
const names = new Map<string, Digest>();

const digests = {
  /** Text, so that equal proposals of different processes have equal digests. */
  proposal: ({ sequence, references }: Proposal): Digest =>
    `${sequence} ${references.map(({ digest }) => digest).join(' ') || 'null'}`,
  viewChange(message: ViewChange): Digest {
    const text = JSON.stringify(message);
    const name = names.get(text) ?? `v${names.size}`;
    names.set(text, name);
    return name;
  },
};

const common: Omit<CoreConfig, 'self' | 'n' | 'f' | 'quorum'> = {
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
  digests,
};

function batch(origin: ReplicaId): Reference {
  return { origin, incarnation: 1, number: 1, digest: `${'abcdefg'[origin]}`, count: 1, bytes: 1 };
}

/**
 * A cluster in its initial state. Correct replicas have two batches. Each of two twins has one of
 * them, so that they propose different batches as primary.
 */
export function createCluster(n: number, twins: readonly ReplicaId[]): Cluster {
  const identities = [...Array.from({ length: n }, (_, id) => id), ...twins];
  const certificate = { ...chain.genesis, signatures: [] };
  const cluster: Cluster = {
    identities,
    cores: identities.map((self) =>
      initialState({ ...common, ...byzantineFaultModel(n), self }, { certificate }),
    ),
    points: identities.map(() => chain.genesis),
    pending: [],
    decided: new Map(),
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
export function applyInput(cluster: Cluster, process: number, input: Input): void {
  const inputs = [input];
  for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
    for (const effect of step(cluster.cores[process] as Replica, next))
      inputs.push(...applyEffect(cluster, process, effect));
  }
}

function applyEffect(cluster: Cluster, from: number, effect: Effect): Input[] {
  const self = cluster.identities[from] as ReplicaId;
  switch (effect.kind) {
    case 'send':
    case 'multicast': {
      const { message } = effect;
      for (const [to, id] of cluster.identities.entries()) {
        const isRecipient = effect.kind === 'send' ? id === effect.to : id !== self;
        if (isRecipient) cluster.pending.push({ from, to, message });
      }
      return [];
    }
    case 'sign':
      return [{ kind: 'message', from: self, message: { ...effect.message, proof: `${self}` } }];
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
  const { identities, points, cores } = cluster;
  const builtSequences = new Map<ReplicaId, number>();
  for (const [process, id] of identities.entries())
    builtSequences.set(
      id,
      Math.max(builtSequences.get(id) ?? 0, (points[process] as ChainPoint).sequence),
    );
  const quorum = (cores[0] as Replica).quorum;
  const certified = nthHighest([...builtSequences.values()], quorum);
  for (const process of identities.keys())
    applyInput(cluster, process, { kind: 'certified', sequence: certified });
}
