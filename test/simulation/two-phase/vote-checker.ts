/**
 * The invariants of the two-phase protocol's votes. A counter never goes back, and votes in no view that
 * it has left. The votes of one view lie on one chain, and later views continue each decision. A correct
 * orderer has the chain of its vote in its journal before its counter votes, and sends a report only
 * when that is durable. It shares no code with the product.
 */
import { hash } from '../../support/block-reader.ts';
import {
  type CounterPosition,
  type DurableRecord,
  quorumOf,
  type VoteChecker,
  type VoteContext,
} from '../vote-checker.ts';

/** As on disk and on the wire. */
const recordKinds = { stable: 6, link: 14, view: 16, vote: 17 };
const ringKinds = { proposal: 1, report: 2 };
const checkpointFrame = 8;

type Vote = Omit<CounterPosition, 'view'>;

/** Format: replica u32 · view u32 · voted view u32 · sequence u64 · head · signature. */
function readReport(bytes: Uint8Array): CounterPosition & { readonly replica: number } {
  const fields = Buffer.from(bytes);
  return {
    replica: fields.readUInt32LE(0),
    view: fields.readUInt32LE(4),
    votedView: fields.readUInt32LE(8),
    sequence: Number(fields.readBigUInt64LE(12)),
    head: fields.toString('hex', 20, 52),
  };
}

const nameOf = ({ view, votedView, sequence }: CounterPosition): string =>
  `report ${view} ${votedView} ${sequence}`;

export class TwoPhaseVoteChecker implements VoteChecker {
  readonly #context: VoteContext;
  readonly #first: CounterPosition;
  /** By head, the head before it. Only Byzantine orderers know the links that are missing here. */
  readonly #previousHeads = new Map<string, string>();
  /** The links in each orderer's journal, and the positions on its disk or its counter's. */
  readonly #durable = new Set<string>();
  /** By orderer. */
  readonly #stableSequences = new Map<number, number>();
  readonly #positions = new Map<number, CounterPosition>();
  /** By view and orderer: its highest vote there. */
  readonly #votes = new Map<number, Map<number, Vote>>();
  /** By view and sequence. */
  readonly #votedHeads = new Map<string, string>();
  /** The highest, with the view in which it was made. */
  #decision: Vote;

  constructor(context: VoteContext) {
    const { configHash: head, sequence } = context.epoch;
    this.#context = context;
    this.#first = { view: 0, votedView: 0, sequence, head };
    this.#decision = this.#first;
  }

  onRecordDurable(ordererId: number, { kind, sequence, bytes }: DurableRecord): void {
    if (kind === recordKinds.link) this.#durable.add(`${ordererId} ${this.#readLink(bytes).head}`);
    else if (kind === recordKinds.stable)
      this.#stableSequences.set(
        ordererId,
        Math.max(sequence, this.#stableSequences.get(ordererId) ?? 0),
      );
    else if (kind === recordKinds.view || kind === recordKinds.vote) {
      // In `crash` the journal is the counter's disk.
      if (this.#context.epoch.faultModel === 'crash')
        this.onCounterWritten(ordererId, readReport(bytes));
    }
  }

  /** Format: the head before it · content u8 · sequence u64 · the rest of the proposal. */
  #readLink(bytes: Uint8Array): { sequence: number; head: string } {
    const [previous, proposal] = [
      Buffer.from(bytes.subarray(0, 32)),
      Buffer.from(bytes.subarray(32)),
    ];
    const digest = hash(
      Buffer.from('verbatim/proposal/1'),
      Buffer.from(this.#first.head, 'hex'),
      proposal,
    );
    const head = hash(previous, Buffer.from(digest, 'hex'));
    this.#previousHeads.set(head, previous.toString('hex'));
    return { sequence: Number(proposal.readBigUInt64LE(1)), head };
  }

  /** The vote counts from now on, even if a crash prevents it from being sent. */
  onCounterWritten(ordererId: number, position: CounterPosition): void {
    const statement = `${ordererId} ${nameOf(position)} ${position.head}`;
    if (this.#durable.has(statement) || nameOf(position) === nameOf(this.#first)) return;
    this.#durable.add(statement);
    const { countEvent, reportViolation } = this.#context;
    const last = this.#positions.get(ordererId) ?? this.#first;
    this.#positions.set(ordererId, position);
    const rise = position.votedView - last.votedView || position.sequence - last.sequence;
    if (position.view < last.view || rise < 0 || (rise === 0 && position.head !== last.head))
      reportViolation(ordererId, `${nameOf(position)} goes back behind ${nameOf(last)}`);
    if (rise <= 0) {
      countEvent('view-change sent');
      return;
    }
    if (position.votedView < last.view)
      reportViolation(ordererId, `${nameOf(position)} after leaving that view`);
    if (!this.#votes.has(position.votedView) && position.votedView > 0) countEvent('new-view sent');
    this.#checkJournalled(ordererId, position);
    this.#checkChain(ordererId, position);
    this.#countVote(ordererId, position);
  }

  /** A stable checkpoint replaces the links up to its sequence. */
  #checkJournalled(ordererId: number, position: CounterPosition): void {
    const { areVotesDurable, isFaulty, reportViolation } = this.#context;
    if (!areVotesDurable || isFaulty(ordererId)) return;
    const stable = Math.max(this.#first.sequence, this.#stableSequences.get(ordererId) ?? 0);
    let head: string | undefined = position.head;
    for (let { sequence } = position; sequence > stable; sequence--) {
      if (!this.#durable.has(`${ordererId} ${head}`)) {
        reportViolation(ordererId, `${nameOf(position)} before the link ${sequence} was durable`);
        return;
      }
      head = this.#previousHeads.get(head as string);
    }
  }

  /** This holds for Byzantine orderers, too, because their counters are sound. */
  #checkChain(ordererId: number, position: CounterPosition): void {
    const { reportViolation } = this.#context;
    const { votedView, sequence, head } = position;
    const earlier = this.#votedHeads.get(`${votedView} ${sequence}`) ?? head;
    this.#votedHeads.set(`${votedView} ${sequence}`, earlier);
    if (earlier !== head)
      reportViolation(ordererId, `${nameOf(position)} is on a second chain of its view`);
    const decision = this.#decision;
    if (votedView <= decision.votedView) return;
    let ancestor: string | undefined = head;
    for (let at = sequence; at > decision.sequence && ancestor !== undefined; at--)
      ancestor = this.#previousHeads.get(ancestor);
    if (sequence < decision.sequence || (ancestor !== undefined && ancestor !== decision.head))
      reportViolation(
        ordererId,
        `${nameOf(position)} contradicts the decision of view ${decision.votedView}`,
      );
  }

  /** A quorum of votes in one view decides up to the lowest of them. */
  #countVote(ordererId: number, vote: Vote): void {
    const { epoch, onDecidable } = this.#context;
    const votes = this.#votes.get(vote.votedView) ?? new Map<number, Vote>();
    this.#votes.set(vote.votedView, votes.set(ordererId, vote));
    const lowest = [...votes.values()].sort((a, b) => b.sequence - a.sequence)[quorumOf(epoch) - 1];
    if (lowest === undefined || lowest.sequence <= this.#decision.sequence) return;
    const from = this.#decision.sequence + 1;
    this.#decision = lowest;
    for (let sequence = from; sequence <= lowest.sequence; sequence++) onDecidable(sequence);
  }

  /** Format: kind u8 · then a report, or the view u32 and a link. */
  onProposalSent(ordererId: number, bytes: Uint8Array): void {
    const { epoch, areVotesDurable, isFirstStatement, checkAmnesia, reportViolation } =
      this.#context;
    if (bytes[0] === ringKinds.proposal) {
      const { sequence, head } = this.#readLink(bytes.subarray(5));
      const proposal = `proposal ${Buffer.from(bytes).readUInt32LE(1)} ${sequence}`;
      if (isFirstStatement(ordererId, proposal, head)) checkAmnesia(ordererId, proposal);
      return;
    }
    const report = readReport(bytes.subarray(1));
    const name = nameOf(report);
    // Orderers forward the reports of others.
    if (epoch.members[report.replica] !== ordererId || name === nameOf(this.#first)) return;
    if (!isFirstStatement(ordererId, name, report.head)) return;
    checkAmnesia(ordererId, name);
    if (!areVotesDurable && epoch.faultModel === 'crash') this.onCounterWritten(ordererId, report);
    else if (!this.#durable.has(`${ordererId} ${name} ${report.head}`))
      reportViolation(ordererId, `${name} sent before its record was durable`);
  }

  onFrameSent(ordererId: number, kind: number, bytes: Uint8Array): void {
    if (kind !== checkpointFrame) return;
    const sequence = Buffer.from(bytes).readBigUInt64LE(0);
    this.#context.isFirstStatement(ordererId, `checkpoint ${sequence}`, hash(bytes));
  }
}
