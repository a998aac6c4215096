/**
 * The calls of one orderer to the counter of one channel, across lost connections and restarts of the
 * counter. It has no I/O: `client.ts` connects it to a socket.
 *
 * A call that was under way when the connection ended may have taken effect, and a repeated `propose`
 * would extend the chain twice. So each new connection first opens the epoch again. Every voting call
 * raises the position: if the report of that `open` is higher than the last one, it is the lost answer.
 *
 * A counter with another key knows nothing of those votes, and may be that of another orderer. The calls
 * of the epoch wait for the right counter, unless the orderer turns to the new one by `open` or `renew`.
 */
import type { CounterAnswer, CounterCall, CounterEpoch, CounterPort, Report } from './interface.ts';
import { compareVotes } from './report.ts';

/** A core makes one call at a time, so only a defect reaches this. */
const waitingCallsMax = 1024;

type SessionLink = {
  /** Is called only while connected, and not again before `answered` or `disconnected`. */
  send(call: CounterCall): void;
  /** The counter has forgotten a report that it gave. The session renews it. */
  onRollback(): void;
};

type Waiting = {
  readonly call: CounterCall;
  readonly done: (answer: CounterAnswer) => void;
  /** True if it was sent on a connection that has ended. */
  isInDoubt: boolean;
};

export class Session implements CounterPort {
  readonly #link: SessionLink;
  #waiting: Waiting[] = [];
  /** What the next answer responds to. `reopening` and `renewing` are calls of the session itself. */
  #phase: 'disconnected' | 'idle' | 'calling' | 'reopening' | 'renewing' = 'disconnected';
  /** The waiting call that was sent last. */
  #sent: Waiting | undefined;
  /** The key of the counter at the newest connection. */
  #key: string | undefined;
  /** The open epoch, and the newest report in it. */
  #last: { readonly epoch: CounterEpoch; readonly report: Report } | undefined;

  constructor(link: SessionLink) {
    this.#link = link;
  }

  /** True if it is connected, and waits for no answer. */
  get isIdle(): boolean {
    return this.#phase === 'idle';
  }

  call(call: CounterCall, done: (answer: CounterAnswer) => void): void {
    if (this.#waiting.length >= waitingCallsMax)
      throw new Error(`more than ${waitingCallsMax} calls wait for the counter`);
    if (this.#hasOtherKey && endsEpoch(call)) {
      this.#last = undefined;
      this.#refuse(needsEpoch);
    }
    this.#waiting.push({ call, done, isInDoubt: false });
    if (this.#phase === 'idle') this.#sendNext();
  }

  /** `key`: that of the counter at the other end. A link that has only one counter may omit it. */
  connected(key = this.#key): void {
    if (this.#key !== undefined && key !== this.#key) this.#refuse(endsEpoch);
    this.#key = key;
    if (this.#last === undefined || this.#hasOtherKey) {
      this.#sendNext();
      return;
    }
    this.#phase = 'reopening';
    this.#link.send({ kind: 'open', epoch: this.#last.epoch });
  }

  disconnected(): void {
    if (this.#phase === 'calling') this.#sent!.isInDoubt = true;
    this.#phase = 'disconnected';
  }

  /** Must follow a `send`. */
  answered(answer: CounterAnswer): void {
    if (this.#phase === 'calling') this.#finishCall(this.#sent!, answer);
    else if (this.#phase === 'reopening' && answer.kind === 'report') this.#resume(answer.report);
    else {
      // The counter is no longer in the epoch. It refuses the voting calls that follow.
      this.#last = undefined;
      this.#sendNext();
    }
  }

  /** True if the counter is not the one that has opened the epoch. */
  get #hasOtherKey(): boolean {
    if (this.#last === undefined || this.#key === undefined) return false;
    return this.#last.epoch.members[this.#last.report.replica]?.key !== this.#key;
  }

  /** Ends the waiting calls that were meant for a counter with another key. */
  #refuse(isAffected: (call: CounterCall) => boolean): void {
    const refused = this.#waiting.filter(({ call }) => isAffected(call));
    this.#waiting = this.#waiting.filter(({ call }) => !isAffected(call));
    for (const { done } of refused) done({ kind: 'refusal', code: 'other-key' });
  }

  #resume(report: Report): void {
    const first = this.#waiting[0];
    const last = this.#last!.report;
    const progress = report.view - last.view || compareVotes(report, last);
    if (progress < 0) {
      this.#phase = 'renewing';
      this.#link.onRollback();
      this.#link.send({ kind: 'renew' });
    } else if (progress > 0 && first?.isInDoubt && isVoting(first.call)) {
      this.#finishCall(first, { kind: 'report', report });
    } else {
      this.#last = { epoch: this.#last!.epoch, report };
      this.#sendNext();
    }
  }

  #finishCall(finished: Waiting, answer: CounterAnswer): void {
    const { call, done } = finished;
    this.#waiting.splice(this.#waiting.indexOf(finished), 1);
    const epoch = call.kind === 'open' ? call.epoch : this.#last?.epoch;
    if (answer.kind === 'report') this.#last = epoch && { epoch, report: answer.report };
    else if (call.kind === 'renew') this.#last = undefined;
    this.#sendNext();
    done(answer);
  }

  #sendNext(): void {
    const next = this.#waiting.find(({ call }) => !(this.#hasOtherKey && needsEpoch(call)));
    this.#sent = next;
    this.#phase = next === undefined ? 'idle' : 'calling';
    if (next !== undefined) this.#link.send(next.call);
  }
}

const isVoting = ({ kind }: CounterCall): boolean =>
  kind === 'propose' || kind === 'accept' || kind === 'leave' || kind === 'lead';

const needsEpoch = (call: CounterCall): boolean => isVoting(call) || call.kind === 'report';

const endsEpoch = ({ kind }: CounterCall): boolean => kind === 'open' || kind === 'renew';
