/**
 * Checks the safety of correct replicas. Shares no code with the core: it sees only the messages
 * that leave a replica, its decisions, and the records that are durable at that moment.
 */
import type { CoreRecord } from '../../../orderer/consensus/pbft/effect.ts';
import type { Entry, Message } from '../../../orderer/consensus/pbft/message.ts';
import type { Digest, FaultReport, ReplicaId, Sequence } from '../../../orderer/consensus/types.ts';

export class CoreChecker {
  readonly #byzantine: ReadonlySet<ReplicaId>;
  /** The first decision of each sequence. */
  readonly #decided = new Map<Sequence, Digest>();
  /** By replica: the sequence that it has to decide next. */
  readonly #nextSequences: Sequence[] = [];
  /** The votes and signed messages of each replica, restarts included: at most one per place. */
  readonly #sent = new Map<string, string>();
  /** By replica: the highest view that it requested. */
  readonly #requestedViews: number[] = [];
  readonly reports = new Map<string, number>();
  /** By view, sequence and digest: the number of correct replicas that sent this PREPARE. */
  readonly #prepares = new Map<string, number>();
  readonly #preparesToDecide: number | undefined;

  /**
   * `preparesToDecide`: with the fast path, the number of correct replicas. Their PREPAREs count as
   * a decision, because the Byzantine replicas can complete them at any time.
   */
  constructor(byzantine: ReadonlySet<ReplicaId>, preparesToDecide?: number) {
    this.#preparesToDecide = preparesToDecide;
    this.#byzantine = byzantine;
  }

  get decisions(): number {
    return this.#decided.size;
  }

  #fail(replica: ReplicaId, problem: string): never {
    throw new Error(`replica ${replica}: ${problem}`);
  }

  onStart(replica: ReplicaId, stable: Sequence): void {
    this.#nextSequences[replica] = stable + 1;
  }

  /** Fails on a fork or a gap. */
  onDecide(replica: ReplicaId, sequence: Sequence, digest: Digest): void {
    if (this.#byzantine.has(replica)) return;
    if (sequence !== this.#nextSequences[replica])
      this.#fail(replica, `decided ${sequence} out of order`);
    this.#nextSequences[replica] = sequence + 1;
    this.#recordDecision(replica, sequence, digest);
  }

  #recordDecision(replica: ReplicaId, sequence: Sequence, digest: Digest): void {
    const previous = this.#decided.get(sequence) ?? digest;
    if (previous !== digest)
      this.#fail(replica, `decided ${digest} at ${sequence}, not ${previous}`);
    this.#decided.set(sequence, digest);
  }

  onTransfer(replica: ReplicaId, sequence: Sequence): void {
    this.#nextSequences[replica] = sequence + 1;
  }

  onReport(reporter: ReplicaId, { code, replica }: FaultReport): void {
    if (this.#byzantine.has(reporter)) return;
    this.reports.set(code, (this.reports.get(code) ?? 0) + 1);
    if (code === 'diverged') this.#fail(reporter, 'diverged');
    const isFalseReport = replica !== undefined && !this.#byzantine.has(replica);
    if (isFalseReport) this.#fail(reporter, `reports correct replica ${replica}: ${code}`);
  }

  /**
   * Fails on conflicting votes, votes in a view that was left, and messages sent before their
   * record is durable.
   */
  onSend(replica: ReplicaId, message: Message, durable: readonly CoreRecord[]): void {
    if (this.#byzantine.has(replica)) return;
    switch (message.kind) {
      case 'prepare':
      case 'commit': {
        const { kind, view, sequence, digest } = message;
        this.#checkSentOnce(replica, `${kind} ${view} ${sequence}`, digest, () => {
          if (view < (this.#requestedViews[replica] ?? 0))
            this.#fail(replica, `${kind} in ${view} after leaving it`);
          const isRecorded = durable.some((record) =>
            record.kind === 'prepared'
              ? kind === 'commit' && record.sequence === sequence && record.digest === digest
              : record.kind === 'pre-prepared' && kind === 'prepare' && record.digest === digest,
          );
          if (!isRecorded) this.#fail(replica, `${kind} ${sequence} left before its record`);
          if (kind === 'prepare') this.#countPrepare(replica, message);
        });
        return;
      }
      case 'checkpoint':
        this.#checkSentOnce(
          replica,
          `checkpoint ${message.sequence}`,
          message.state,
          () => undefined,
        );
        return;
      case 'view-change':
      case 'new-view': {
        const signer = message.kind === 'view-change' ? message.from : replica;
        if (signer !== replica) return;
        const place = `${message.kind} ${message.view}`;
        this.#checkSentOnce(replica, place, JSON.stringify(message), () => {
          if (message.kind === 'new-view') return;
          this.#requestedViews[replica] = Math.max(
            this.#requestedViews[replica] ?? 0,
            message.view,
          );
          const isRecorded = durable.some(
            (record) => record.kind === 'view' && record.message.view === message.view,
          );
          if (!isRecorded) this.#fail(replica, `${place} left before its record`);
        });
        return;
      }
      default:
    }
  }

  #countPrepare(replica: ReplicaId, { view, sequence, digest }: Entry): void {
    const key = `${view} ${sequence} ${digest}`;
    const prepares = (this.#prepares.get(key) ?? 0) + 1;
    this.#prepares.set(key, prepares);
    if (prepares === this.#preparesToDecide) this.#recordDecision(replica, sequence, digest);
  }

  #checkSentOnce(replica: ReplicaId, place: string, content: string, onFirst: () => void): void {
    const key = `${replica} ${place}`;
    const previous = this.#sent.get(key);
    if (previous === content) return;
    if (previous !== undefined) this.#fail(replica, `sent ${previous} and ${content} for ${place}`);
    this.#sent.set(key, content);
    onFirst();
  }
}
