/**
 * The invariants of PBFT's votes: one statement for each position, none in a view that was left, and
 * each only after its record is durable. It shares no code with the product.
 */
import { hash } from '../../support/block-reader.ts';
import type { DurableRecord, VoteChecker, VoteContext } from '../invariant-checker.ts';

/** As on disk and on the wire. */
const recordKinds = { prePrepared: 2, prepared: 3, viewChange: 4 };
const frameKinds = { checkpoint: 8, viewChange: 9, newView: 10 };
const phases = ['', 'prepare', 'commit'];

export class PbftVoteChecker implements VoteChecker {
  readonly #context: VoteContext;
  /** The highest view that each orderer requested in each epoch. */
  readonly #requestedViews = new Map<string, number>();
  /** The durable votes and view-changes of all orderers. */
  readonly #durable = new Set<string>();
  /** Orderers that voted COMMIT, by epoch, view, sequence and digest. */
  readonly #commits = new Map<string, Set<number>>();

  constructor(context: VoteContext) {
    this.#context = context;
  }

  onRecordDurable(ordererId: number, epoch: string, record: DurableRecord): void {
    const { kind, sequence, view, bytes } = record;
    const add = (statement: string) => this.#durable.add(`${ordererId} ${epoch} ${statement}`);
    if (kind === recordKinds.prePrepared) {
      const domain = Buffer.from('verbatim/proposal/1');
      const digest = hash(domain, Buffer.from(epoch, 'hex'), bytes.subarray(4));
      add(`prepare ${view} ${sequence} ${digest}`);
    } else if (kind === recordKinds.prepared) {
      const digest = Buffer.from(bytes).toString('hex');
      add(`commit ${view} ${sequence} ${digest}`);
      // The vote counts for its own replica from now on, even if a crash prevents it from being
      // sent.
      this.#countCommit(ordererId, epoch, view, sequence, digest);
    } else if (kind === recordKinds.viewChange) add(`view-change ${view} ${hash(bytes)}`);
  }

  onRegisterWritten(ordererId: number, epoch: string, bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const phase = phases[view.getUint8(2)];
    if (phase === undefined) return;
    const [voteView, sequence] = [view.getUint32(4, true), Number(view.getBigUint64(8, true))];
    const digest = Buffer.from(bytes.subarray(16, 48)).toString('hex');
    const vote = `${phase} ${voteView} ${sequence}`;
    if (!this.#context.isFirstStatement(ordererId, `${epoch} ${vote}`, digest)) return;
    if (voteView < (this.#requestedViews.get(`${ordererId} ${epoch}`) ?? 0))
      this.#context.reportViolation(ordererId, `${vote} after leaving that view`);
    this.#checkRemembered(ordererId, epoch, vote, digest);
    if (phase === 'commit') this.#countCommit(ordererId, epoch, voteView, sequence, digest);
  }

  onFrameSent(ordererId: number, epoch: string, kind: number, bytes: Uint8Array): void {
    const { membersOf, isFirstStatement } = this.#context;
    const members = membersOf(epoch) ?? [];
    const fields = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (kind === frameKinds.checkpoint) {
      const sequence = fields.getBigUint64(0, true);
      isFirstStatement(ordererId, `${epoch} checkpoint ${sequence}`, hash(bytes));
    } else if (kind === frameKinds.newView) {
      const view = fields.getUint32(0, true);
      if (members[view % members.length] === ordererId)
        isFirstStatement(ordererId, `${epoch} new-view ${view}`, hash(bytes));
    } else if (kind === frameKinds.viewChange && members[fields.getUint32(4, true)] === ordererId)
      this.#checkViewChange(ordererId, epoch, fields.getUint32(0, true), hash(bytes));
  }

  #checkViewChange(ordererId: number, epoch: string, view: number, digest: string): void {
    if (!this.#context.isFirstStatement(ordererId, `${epoch} view-change ${view}`, digest)) return;
    const previousView = this.#requestedViews.get(`${ordererId} ${epoch}`) ?? 0;
    this.#requestedViews.set(`${ordererId} ${epoch}`, Math.max(view, previousView));
    this.#checkRemembered(ordererId, epoch, `view-change ${view}`, digest);
  }

  #checkRemembered(ordererId: number, epoch: string, statement: string, digest: string): void {
    const { areVotesDurable, reportViolation, checkAmnesia } = this.#context;
    if (areVotesDurable && !this.#durable.has(`${ordererId} ${epoch} ${statement} ${digest}`))
      reportViolation(ordererId, `${statement} sent before its record was durable`);
    checkAmnesia(ordererId, epoch, statement);
  }

  #countCommit(
    ordererId: number,
    epoch: string,
    view: number,
    sequence: number,
    digest: string,
  ): void {
    const { membersOf, quorumOf, isFaulty, onDecidable, reportViolation } = this.#context;
    const vote = `${epoch} ${view} ${sequence} ${digest}`;
    const voters = this.#commits.get(vote) ?? new Set();
    this.#commits.set(vote, voters.add(ordererId));
    const members = membersOf(epoch);
    if (members === undefined) reportViolation(ordererId, `voted in unknown epoch ${epoch}`);
    // Byzantine orderers may have sent any vote to any peer.
    else if (voters.size + members.filter(isFaulty).length >= quorumOf(members))
      onDecidable(epoch, sequence);
  }
}
