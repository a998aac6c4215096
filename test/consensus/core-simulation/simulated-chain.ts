/**
 * Replaces `blocks/` and the ledger in simulations of the core. The chain is a function of the
 * decided order, so all replicas share one object.
 */
import type {
  CheckpointCertificate,
  Digest,
  Proposal,
  Reference,
  ReplicaId,
} from '../../../orderer/consensus/types.ts';

export type ChainPoint = Omit<CheckpointCertificate, 'signatures'> & {
  /** Digests of the batches that took effect. */
  readonly ordered: ReadonlySet<Digest>;
  /** By origin: the highest number that took effect. */
  readonly tops: ReadonlyMap<ReplicaId, number>;
};

export type ChainStep = {
  readonly point: ChainPoint;
  readonly effective: readonly Reference[];
  readonly obsolete: readonly Reference[];
};

export class SimulatedChain {
  readonly genesis: ChainPoint = {
    sequence: 0,
    height: 1,
    tip: 'genesis',
    state: 'genesis',
    ordered: new Set(),
    tops: new Map(),
  };
  readonly #points = new Map([['genesis', this.genesis]]);
  readonly #steps = new Map<string, ChainStep>();

  /** The point with this state digest; undefined if no replica reached it. */
  at(state: Digest): ChainPoint | undefined {
    return this.#points.get(state);
  }

  append(from: ChainPoint, digest: Digest, proposal: Proposal): ChainStep {
    const tip = `${from.sequence + 1}:${digest}`;
    const key = `${from.state} ${tip}`;
    const existing = this.#steps.get(key);
    if (existing !== undefined) return existing;
    const unique = new Map(proposal.references.map((reference) => [reference.digest, reference]));
    const effective = [...unique.values()].filter(({ digest }) => !from.ordered.has(digest));
    const tops = new Map(from.tops);
    for (const { origin, number } of effective) {
      tops.set(origin, Math.max(number, tops.get(origin) ?? 0));
    }
    const point = {
      sequence: from.sequence + 1,
      height: from.height + (effective.length > 0 ? 1 : 0),
      tip,
      state: `s${this.#points.size}`,
      ordered: new Set([...from.ordered, ...effective.map(({ digest }) => digest)]),
      tops,
    };
    const obsolete = proposal.references.filter((reference) => from.ordered.has(reference.digest));
    const step = { point, effective, obsolete };
    this.#points.set(point.state, point);
    this.#steps.set(key, step);
    return step;
  }
}
