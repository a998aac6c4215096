/**
 * The two-phase protocol in the simulation of cores, with the counters of all replicas and the checks of
 * its messages. These share no code with the core.
 */
import type { CounterState } from '../../../counter/counter.ts';
import type {
  CounterAnswer,
  CounterCall,
  CounterEpoch,
  Report,
} from '../../../counter/interface.ts';
import type { FaultModel } from '../../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import type { Checkpoint } from '../../../orderer/consensus/shared/message.ts';
import type { CoreRecord, Link, Message } from '../../../orderer/consensus/two-phase/message.ts';
import type { Replica } from '../../../orderer/consensus/two-phase/state.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import type { Digest, ReplicaId, Sequence, View } from '../../../orderer/consensus/types.ts';
import { checkpointProof, startTwoPhase } from '../two-phase/start.ts';
import type { CoreChecker } from './core-checker.ts';
import { callCounter, epochOf, newCounter } from './simulated-counters.ts';
import type { CoreDriver } from './variant.ts';

export class TwoPhaseDriver implements CoreDriver<Replica, Message, CoreRecord> {
  readonly protocol = twoPhase;
  /** All links so far by head, and all reports of counters. Byzantine replicas choose from these. */
  readonly links = new Map<Digest, Link>();
  readonly reports: Report[] = [];
  readonly #model: FaultModel;
  readonly #checker: CoreChecker;
  readonly #epoch: CounterEpoch;
  readonly #counters: CounterState[];
  /** By view and replica: the highest sequence that it voted for. */
  readonly #votes = new Map<View, Sequence[]>();
  /** By view and sequence: the head that correct replicas voted for. */
  readonly #heads = new Map<string, Digest>();
  /** By replica: the last report that it sent. */
  readonly #lastReports: Report[] = [];

  constructor(model: FaultModel, checker: CoreChecker) {
    this.#model = model;
    this.#checker = checker;
    this.#epoch = epochOf(model.n);
    this.#counters = this.#epoch.members.map(() => newCounter);
  }

  restore(config: ReplicaConfig, records: readonly CoreRecord[]): Replica {
    return startTwoPhase(config, records);
  }

  sequenceOf(record: CoreRecord): Sequence | undefined {
    const { kind, sequence } = twoPhase.records.encode(record);
    return twoPhase.records.isOfSequence(kind) ? sequence : undefined;
  }

  sign(_signer: ReplicaId, message: Checkpoint): Message {
    return { ...message, proof: checkpointProof };
  }

  /** The core verifies reports itself, and no strategy forges a checkpoint. */
  isAuthentic(): boolean {
    return true;
  }

  callCounter(replica: ReplicaId, call: CounterCall): CounterAnswer {
    const { state, answer } = callCounter(this.#epoch, replica, this.#counters[replica]!, call);
    this.#counters[replica] = state;
    if (answer.kind === 'report' && call.kind !== 'report') {
      this.reports.push(answer.report);
      this.#countVote(answer.report);
    }
    return answer;
  }

  observe(message: Message): void {
    if (message.kind === 'proposal') this.links.set(message.link.head, message.link);
    if (message.kind === 'report' && this.#model.name === 'crash') this.#countVote(message.report);
  }

  /** The votes of a quorum count as a decision even if no replica has received them: one still may. */
  #countVote({ replica, votedView, sequence, head }: Report): void {
    const { n, quorum } = this.#model;
    const votes = this.#votes.get(votedView) ?? Array.from({ length: n }, () => 0);
    this.#votes.set(votedView, votes);
    const decided = (): Sequence => votes.toSorted((a, b) => b - a)[quorum - 1]!;
    const before = decided();
    votes[replica] = Math.max(votes[replica]!, sequence);
    for (let link = this.links.get(head); link; link = this.links.get(link.previous)) {
      const { proposal, digest } = link;
      if (proposal.sequence <= before) break;
      if (proposal.sequence <= decided())
        this.#checker.recordDecision(replica, proposal.sequence, digest);
    }
  }

  /** Fails on two proposals for one place, and on reports that go back or lack their records. */
  checkSend(replica: ReplicaId, message: Message, durable: readonly CoreRecord[]): void {
    if (message.kind === 'proposal') {
      const { view, link } = message;
      this.#checker.checkSentOnce(replica, `proposal ${view} ${link.proposal.sequence}`, link.head);
    }
    if (message.kind !== 'report' || message.report.replica !== replica) return;
    const { report } = message;
    const { view, votedView, sequence, head } = report;
    const place = `${votedView} ${sequence}`;
    if ((this.#heads.get(place) ?? head) !== head)
      this.#checker.fail(replica, `another head at ${place}`);
    this.#heads.set(place, head);
    this.#checker.checkSentOnce(replica, `report ${view} ${place}`, head, () => {
      const last = this.#lastReports[replica];
      const order =
        last && (view - last.view || votedView - last.votedView || sequence - last.sequence);
      if (order !== undefined && order < 0)
        this.#checker.fail(replica, `report ${view} ${place} goes back`);
      this.#lastReports[replica] = report;
      if (!hasChain(durable, report))
        this.#checker.fail(replica, `vote ${place} left before its links`);
    });
  }
}

/** True if the records have each link of the vote's chain, or a stable checkpoint above it. */
function hasChain(records: readonly CoreRecord[], vote: Report): boolean {
  const previousHeads = new Map<Digest | undefined, Digest>();
  let stable = 0;
  for (const record of records) {
    if (record.kind === 'link') previousHeads.set(record.link.head, record.link.previous);
    if (record.kind === 'stable') stable = record.certificate.sequence;
  }
  let head: Digest | undefined = vote.head;
  for (let { sequence } = vote; sequence > stable; sequence--) head = previousHeads.get(head);
  return head !== undefined;
}
