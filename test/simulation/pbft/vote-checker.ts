/**
 * The invariants of PBFT's votes: one statement for each position, none in a view that was left, each
 * only after its record is durable, and none against the decision of an earlier view. It shares no
 * code with the product.
 */
import { hash } from '../../support/block-reader.ts';
import {
  type DurableRecord,
  quorumOf,
  type VoteChecker,
  type VoteContext,
} from '../vote-checker.ts';

/** As on disk and on the wire. */
const recordKinds = { prePrepared: 2, prepared: 3, viewChange: 4 };
const frameKinds = { checkpoint: 8, viewChange: 9, newView: 10 };
const phases = [undefined, 'prepare', 'commit'] as const;

type Vote = {
  readonly phase: 'prepare' | 'commit';
  readonly view: number;
  readonly sequence: number;
  readonly digest: string;
};

export class PbftVoteChecker implements VoteChecker {
  readonly #context: VoteContext;
  /** The highest view that each orderer requested. */
  readonly #requestedViews = new Map<number, number>();
  /** The durable votes and view-changes of all orderers. */
  readonly #durable = new Set<string>();
  /** Orderers that voted, by sequence, phase, view and digest. */
  readonly #voters = new Map<string, Set<number>>();
  /** The vote that first sufficed to decide a sequence, by sequence. */
  readonly #decisions = new Map<number, Vote>();

  constructor(context: VoteContext) {
    this.#context = context;
  }

  onRecordDurable(ordererId: number, record: DurableRecord): void {
    const { kind, sequence, view, bytes } = record;
    const add = (statement: string) => this.#durable.add(`${ordererId} ${statement}`);
    const addVote = (phase: Vote['phase'], digest: string): void => {
      add(`${phase} ${view} ${sequence} ${digest}`);
      // The vote counts for its own replica from now on, even if a crash prevents it from being
      // sent.
      this.#countVote(ordererId, { phase, view, sequence, digest });
    };
    if (kind === recordKinds.prePrepared) {
      const domain = Buffer.from('verbatim/proposal/1');
      addVote(
        'prepare',
        hash(domain, Buffer.from(this.#context.epoch.configHash, 'hex'), bytes.subarray(4)),
      );
    } else if (kind === recordKinds.prepared) addVote('commit', Buffer.from(bytes).toString('hex'));
    else if (kind === recordKinds.viewChange) add(`view-change ${view} ${hash(bytes)}`);
  }

  onRegisterWritten(ordererId: number, bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const phase = phases[view.getUint8(2)];
    if (phase === undefined) return;
    const [voteView, sequence] = [view.getUint32(4, true), Number(view.getBigUint64(8, true))];
    const digest = Buffer.from(bytes.subarray(16, 48)).toString('hex');
    const vote = `${phase} ${voteView} ${sequence}`;
    if (!this.#context.isFirstStatement(ordererId, vote, digest)) return;
    if (voteView < (this.#requestedViews.get(ordererId) ?? 0))
      this.#context.reportViolation(ordererId, `${vote} after leaving that view`);
    this.#checkRemembered(ordererId, vote, digest);
    this.#countVote(ordererId, { phase, view: voteView, sequence, digest });
  }

  onFrameSent(ordererId: number, kind: number, bytes: Uint8Array): void {
    const { epoch, isFirstStatement } = this.#context;
    const { members } = epoch;
    const fields = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (kind === frameKinds.checkpoint) {
      const sequence = fields.getBigUint64(0, true);
      isFirstStatement(ordererId, `checkpoint ${sequence}`, hash(bytes));
    } else if (kind === frameKinds.newView) {
      const view = fields.getUint32(0, true);
      if (members[view % members.length] === ordererId)
        isFirstStatement(ordererId, `new-view ${view}`, hash(bytes));
    } else if (kind === frameKinds.viewChange && members[fields.getUint32(4, true)] === ordererId)
      this.#checkViewChange(ordererId, fields.getUint32(0, true), hash(bytes));
  }

  #checkViewChange(ordererId: number, view: number, digest: string): void {
    if (!this.#context.isFirstStatement(ordererId, `view-change ${view}`, digest)) return;
    const previousView = this.#requestedViews.get(ordererId) ?? 0;
    this.#requestedViews.set(ordererId, Math.max(view, previousView));
    this.#checkRemembered(ordererId, `view-change ${view}`, digest);
  }

  #checkRemembered(ordererId: number, statement: string, digest: string): void {
    const { areVotesDurable, reportViolation, checkAmnesia } = this.#context;
    if (areVotesDurable && !this.#durable.has(`${ordererId} ${statement} ${digest}`))
      reportViolation(ordererId, `${statement} sent before its record was durable`);
    checkAmnesia(ordererId, statement);
  }

  /**
   * A sequence counts as decided as soon as one replica could decide it: on a quorum of COMMITs, or
   * with the fast path on the PREPAREs of all. Byzantine orderers may have sent any vote to any peer.
   */
  #countVote(ordererId: number, vote: Vote): void {
    const { epoch, isFaulty, onDecidable, reportViolation } = this.#context;
    const { phase, view, sequence, digest } = vote;
    const decision = this.#decisions.get(sequence);
    const { members } = epoch;
    const isContradiction = decision && view > decision.view && digest !== decision.digest;
    // A third of the replicas can make a correct one vote for anything.
    if (
      isContradiction &&
      !isFaulty(ordererId) &&
      3 * members.filter(isFaulty).length < members.length
    )
      reportViolation(
        ordererId,
        `${phase} ${view} ${sequence} contradicts the decision of view ${decision.view}`,
      );
    if (phase === 'prepare' && !epoch.fastPath) return;
    const ballot = `${sequence} ${phase} ${view} ${digest}`;
    const voters = this.#voters.get(ballot) ?? new Set();
    this.#voters.set(ballot, voters.add(ordererId));
    const votes = members.filter((member) => voters.has(member) || isFaulty(member)).length;
    if (votes < (phase === 'prepare' ? members.length : quorumOf(epoch))) return;
    if (decision === undefined) this.#decisions.set(sequence, vote);
    onDecidable(sequence);
  }
}
