/**
 * The two-phase protocol in transcripts. `vote 0/2 [b/1]` is a report with a vote in view 0 for the chain
 * that ends in this proposal, and `view-change 1 after 0/2 [b/1]` one whose counter has left that view.
 * Every message passes the codec. In `hybrid`, these commands let a Byzantine replica act:
 *
 *   call 0 propose 2 [b/1]         calls its counter; `2 [b/1] at 9000` has that time
 *   call 0 accept 1                with the last report of the counter of replica 1
 *   call 0 leave 1
 *   call 0 lead 1 by 0 2           with the last reports of these counters
 *   call 0 renew                   the counter loses its state
 *   call 0 reset                   it is replaced by a copy from before its first vote
 *   send 0 → 1: report             the last report of its counter; `report of 2`
 *   send 0 → 1: forged report of 2 its own vote under the name of replica 2
 *   send 0 → 1: proposal 0/2 [b/1] a link that exists, or a new one on the counter's chain; `link 2 [b/1]`
 *   send 0 → 1: proof by 0 2       the last reports of these counters
 *   send 0 → 1: suspicion 0        a status that suspects this view
 */
import { strict as assert } from 'node:assert';
import type { CounterState } from '../../counter/counter.ts';
import type { CounterAnswer, CounterCall, CounterEpoch, Report } from '../../counter/interface.ts';
import type { CodecContext } from '../../orderer/consensus/interface.ts';
import type { Checkpoint } from '../../orderer/consensus/shared/message.ts';
import { requestView } from '../../orderer/consensus/shared/views.ts';
import type {
  CoreRecord,
  Effect,
  Link,
  Message,
} from '../../orderer/consensus/two-phase/message.ts';
import type { Replica } from '../../orderer/consensus/two-phase/state.ts';
import { step } from '../../orderer/consensus/two-phase/step.ts';
import { twoPhase } from '../../orderer/consensus/two-phase/two-phase.ts';
import { linkOf } from '../../orderer/consensus/two-phase/wire/fields.ts';
import type { Digest, Reference, ReplicaId } from '../../orderer/consensus/types.ts';
import { digestOfText } from './core-simulation/simulated-chain.ts';
import {
  callCounter,
  contextOf,
  epochOf,
  newCounter,
} from './core-simulation/simulated-counters.ts';
import { initialStatus } from './fixtures.ts';
import { proposalOf, proposalText, reference } from './readable-digests.ts';
import { type Dialect, describeShared } from './transcript-dialect.ts';
import { checkpointProof, startTwoPhase } from './two-phase/start.ts';

export class TwoPhaseDialect implements Dialect<Replica, Message, CoreRecord> {
  readonly step = step;
  readonly records = twoPhase.records;
  readonly restore = startTwoPhase;
  readonly #context: CodecContext;
  readonly #epoch: CounterEpoch;
  readonly #counters: CounterState[];
  /** All links so far, by head. */
  readonly #links = new Map<Digest, Link>();

  constructor(limits: Pick<CodecContext, 'n' | 'window' | 'referencesMax'>) {
    this.#context = contextOf(limits);
    this.#epoch = epochOf(limits.n);
    this.#counters = this.#epoch.members.map(() => newCounter);
  }

  reference(name: string): Reference {
    return { ...reference(name), digest: digestOfText(name) };
  }

  leave(state: Replica): readonly Effect[] {
    requestView(state, state.requestedView + 1);
    // Any input lets the core call its counter.
    return step(state, { kind: 'proposal-due' });
  }

  sign(_signer: ReplicaId, message: Checkpoint): { message: Message } {
    return { message: { ...message, proof: checkpointProof } };
  }

  callCounter(replica: ReplicaId, call: CounterCall): { answer: CounterAnswer; text: string } {
    const { state, answer } = callCounter(this.#epoch, replica, this.#counters[replica]!, call);
    this.#counters[replica] = state;
    let text: string = call.kind;
    if (answer.kind === 'refusal') text += `, refused: ${answer.code}`;
    else if (call.kind === 'leave') text += ` ${call.view}`;
    else if (answer.kind === 'report') text += ` ${this.#voteText(answer.report)}`;
    if (call.kind === 'lead') text += ` by ${call.reports.map((each) => each.replica).join(' ')}`;
    return { answer, text };
  }

  describe(message: Message, from: ReplicaId): string | undefined {
    assert.deepEqual(this.#throughCodec(message), message);
    switch (message.kind) {
      case 'proposal':
        return `proposal ${message.view}/${this.#linkText(message.link)}`;
      case 'report': {
        const { replica } = message.report;
        return `${this.#reportText(message.report)}${replica === from ? '' : ` of ${replica}`}`;
      }
      case 'link-request':
        return `link-request ${this.#headText(message.head)} above ${message.above}`;
      case 'link':
      case 'proof':
        return this.describeRecord(message);
      default:
        return describeShared(message);
    }
  }

  #throughCodec(message: Message): Message | undefined {
    const { messages } = twoPhase;
    if (messages.laneOf(message) === 'proposal')
      return messages.decodeProposal(this.#context, messages.encodeProposal(message));
    const { kind, bytes } = messages.encodeFrame(message);
    return messages.decodeFrame(this.#context, kind, bytes);
  }

  describeRecord(record: CoreRecord): string {
    switch (record.kind) {
      case 'link':
        return `link ${this.#linkText(record.link)}`;
      case 'proof': {
        const lowest = record.reports.reduce((a, b) => (b.sequence < a.sequence ? b : a));
        return `proof ${this.#voteText(lowest)} by ${record.reports.map(({ replica }) => replica).join(' ')}`;
      }
      case 'view':
      case 'vote':
        return this.#reportText(record.report);
      case 'stable':
        return `stable ${record.certificate.sequence}`;
      case 'suspicion':
        return `suspicion ${record.view}`;
      case 'recovering':
        return 'recovering';
    }
  }

  #linkText(link: Link): string {
    this.#links.set(link.head, link);
    return proposalText(link.proposal);
  }

  #headText(head: Digest): string {
    const link = this.#links.get(head);
    return link === undefined ? 'nothing' : proposalText(link.proposal);
  }

  #voteText({ votedView, head }: Report): string {
    return `${votedView}/${this.#headText(head)}`;
  }

  #reportText(report: Report): string {
    const kind = report.view > report.votedView ? `view-change ${report.view} after` : 'vote';
    return `${kind} ${this.#voteText(report)}`;
  }

  run(verb: string, [id, kind, ...words]: readonly string[]): readonly string[] | undefined {
    if (verb !== 'call') return undefined;
    const replica = Number(id);
    if (kind === 'reset') this.#counters[replica] = newCounter;
    else
      return [
        `${replica}: call ${this.callCounter(replica, this.#parseCall(replica, kind, words)).text}`,
      ];
    return [];
  }

  #parseCall(replica: ReplicaId, kind: string | undefined, words: readonly string[]): CounterCall {
    const view = Number(words[0]);
    switch (kind) {
      case 'propose':
        return { kind, digests: [this.#extend(replica, words.join(' ')).digest] };
      case 'accept':
        return { kind, report: this.#reportOf(words[0]) };
      case 'leave':
        return { kind, view };
      case 'lead':
        return { kind, view, reports: words.slice(2).map((other) => this.#reportOf(other)) };
      case 'renew':
        return { kind };
      default:
        throw new Error(`a counter has no call "${kind}"`);
    }
  }

  parseMessage(text: string, from: ReplicaId): Message {
    const [kind, ...words] = text.split(' ');
    const findLink = (name: string): Link =>
      [...this.#links.values()].findLast(({ proposal }) => proposalText(proposal) === name) ??
      this.#extend(from, name);
    switch (kind) {
      case 'report':
        return { kind, report: this.#reportOf(words[1] ?? from) };
      case 'forged':
        return { kind: 'report', report: { ...this.#reportOf(from), replica: Number(words[2]) } };
      case 'proposal': {
        const [view, name = ''] = words.join(' ').split(/\/(.*)/);
        return { kind, view: Number(view), link: findLink(name) };
      }
      case 'link':
        return { kind, link: findLink(words.join(' ')) };
      case 'proof':
        return { kind, reports: words.slice(1).map((other) => this.#reportOf(other)) };
      case 'suspicion': {
        const view = Number(words[0]);
        const lastReceived = this.#counters.map(() => ({ view: 0, sequence: 0 }));
        return { ...initialStatus, view, requestedView: view, suspectedView: view, lastReceived };
      }
      default:
        throw new Error(`there is no message "${text}"`);
    }
  }

  #reportOf(replica: string | number | undefined): Report {
    const { answer } = this.callCounter(Number(replica), { kind: 'report' });
    assert(answer.kind === 'report', `the counter of replica ${replica} has an open epoch`);
    return answer.report;
  }

  /** A new link on the chain of this replica's counter: `2 [b/1]`, or `2 [b/1] at 9000`. */
  #extend(replica: ReplicaId, text: string): Link {
    const [name = '', time = 0] = text.split(' at ');
    const { references, ...proposal } = proposalOf(name);
    const link = linkOf(this.#context, this.#reportOf(replica).head, {
      ...proposal,
      time: Number(time),
      references: references.map(({ digest }) => this.reference(digest)),
    });
    this.#links.set(link.head, link);
    return link;
  }
}
