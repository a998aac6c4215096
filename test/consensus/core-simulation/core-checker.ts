/**
 * Checks the safety of correct replicas. Shares no code with the core: it sees only the decisions
 * and reports of a replica. The protocol's driver checks the messages.
 */
import type { Digest, FaultReport, ReplicaId, Sequence } from '../../../orderer/consensus/types.ts';

export class CoreChecker {
  readonly byzantine: ReadonlySet<ReplicaId>;
  /** The first decision of each sequence. */
  readonly #decided = new Map<Sequence, Digest>();
  /** By replica: the sequence that it has to decide next. */
  readonly #nextSequences: Sequence[] = [];
  /** The votes and signed messages of each replica, restarts included: at most one per place. */
  readonly #sent = new Map<string, string>();
  /** The highest sequence that a correct replica has decided. */
  lastDecided: Sequence = 0;

  constructor(byzantine: ReadonlySet<ReplicaId>) {
    this.byzantine = byzantine;
  }

  get decisions(): number {
    return this.#decided.size;
  }

  fail(replica: ReplicaId, problem: string): never {
    throw new Error(`replica ${replica}: ${problem}`);
  }

  onStart(replica: ReplicaId, stable: Sequence): void {
    this.#nextSequences[replica] = stable + 1;
  }

  /** Fails on a fork or a gap. */
  onDecide(replica: ReplicaId, sequence: Sequence, digest: Digest): void {
    if (this.byzantine.has(replica)) return;
    if (sequence !== this.#nextSequences[replica])
      this.fail(replica, `decided ${sequence} out of order`);
    this.#nextSequences[replica] = sequence + 1;
    this.lastDecided = Math.max(this.lastDecided, sequence);
    this.recordDecision(replica, sequence, digest);
  }

  recordDecision(replica: ReplicaId, sequence: Sequence, digest: Digest): void {
    const previous = this.#decided.get(sequence) ?? digest;
    if (previous !== digest)
      this.fail(replica, `decided ${digest} at ${sequence}, not ${previous}`);
    this.#decided.set(sequence, digest);
  }

  onTransfer(replica: ReplicaId, sequence: Sequence): void {
    this.#nextSequences[replica] = sequence + 1;
  }

  onReport(reporter: ReplicaId, { code, replica }: FaultReport): void {
    if (this.byzantine.has(reporter)) return;
    // Such a fault names no replica, because it needs more than the fault model allows.
    if (code === 'diverged' || (code.startsWith('conflicting') && replica === undefined))
      this.fail(reporter, code);
    const isFalseReport = replica !== undefined && !this.byzantine.has(replica);
    if (isFalseReport) this.fail(reporter, `reports correct replica ${replica}: ${code}`);
  }

  /** Fails if the replica has sent another content for this place. */
  checkSentOnce(replica: ReplicaId, place: string, content: string, onFirst?: () => void): void {
    const key = `${replica} ${place}`;
    const previous = this.#sent.get(key);
    if (previous === content) return;
    if (previous !== undefined) this.fail(replica, `sent ${previous} and ${content} for ${place}`);
    this.#sent.set(key, content);
    onFirst?.();
  }
}
