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

/** A digest that contains this text of at most 32 bytes. Digests are in the order of their texts. */
export const digestOfText = (text: string): Digest =>
  Buffer.from(text).toString('hex').padEnd(64, '0');

export const textOfDigest = (digest: Digest): string =>
  Buffer.from(digest, 'hex').toString().replace(/\0+$/, '');

const start = {
  sequence: 0,
  height: 1,
  tip: digestOfText('genesis'),
  state: digestOfText('genesis'),
};
export const genesisCertificate: CheckpointCertificate = { ...start, signatures: [] };

export class SimulatedChain {
  readonly genesis: ChainPoint = {
    ...start,
    ordered: new Set(),
    tops: new Map(),
  };
  readonly #points = new Map([[start.state, this.genesis]]);
  readonly #steps = new Map<string, ChainStep>();

  /** The point with this state digest; undefined if no replica reached it. */
  at(state: Digest): ChainPoint | undefined {
    return this.#points.get(state);
  }

  append(from: ChainPoint, digest: Digest, proposal: Proposal): ChainStep {
    const key = `${from.state} ${digest}`;
    const existing = this.#steps.get(key);
    if (existing !== undefined) return existing;
    const unique = new Map(proposal.references.map((reference) => [reference.digest, reference]));
    const effective = [...unique.values()].filter(({ digest }) => !from.ordered.has(digest));
    const tops = new Map(from.tops);
    for (const { origin, number } of effective) {
      tops.set(origin, Math.max(number, tops.get(origin) ?? 0));
    }
    const state = digestOfText(`s${this.#points.size}`);
    const point = {
      sequence: from.sequence + 1,
      height: from.height + (effective.length > 0 ? 1 : 0),
      tip: state,
      state,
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
