/**
 * The calls of one orderer to the counter of one channel, across lost connections and restarts of the
 * counter. It has no I/O: `client.ts` connects it to a socket.
 *
 * A call that was under way when the connection ended may have taken effect, and a repeated `propose`
 * would extend the chain twice. So each new connection first opens the epoch again. Every voting call
 * raises the position: if the report of that `open` is higher than the last one, it is the lost answer.
 */
import type { CounterAnswer, CounterCall, CounterEpoch, CounterPort, Report } from './interface.ts';
import { compareVotes } from './report.ts';

/** A core makes one call at a time, so only a defect reaches this. */
const waitingCallsMax = 1024;

export type SessionLink = {
  /** Is called only while connected, and not again before `answered` or `disconnected`. */
  send(call: CounterCall): void;
  /** The counter has forgotten a report that it gave. The session renews it. */
  onRollback(): void;
};

type Waiting = { readonly call: CounterCall; readonly done: (answer: CounterAnswer) => void };

export class Session implements CounterPort {
  readonly #link: SessionLink;
  readonly #waiting: Waiting[] = [];
  /** What the next answer responds to. `reopening` and `renewing` are calls of the session itself. */
  #phase: 'disconnected' | 'idle' | 'calling' | 'reopening' | 'renewing' = 'disconnected';
  /** True if the first waiting call was sent on a connection that has ended. */
  #isInDoubt = false;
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
    this.#waiting.push({ call, done });
    if (this.#phase === 'idle') this.#sendNext();
  }

  connected(): void {
    if (this.#last === undefined) {
      this.#sendNext();
      return;
    }
    this.#phase = 'reopening';
    this.#link.send({ kind: 'open', epoch: this.#last.epoch });
  }

  disconnected(): void {
    if (this.#phase === 'calling') this.#isInDoubt = true;
    this.#phase = 'disconnected';
  }

  /** Must follow a `send`. */
  answered(answer: CounterAnswer): void {
    if (this.#phase === 'calling') this.#finishCall(answer);
    else if (this.#phase === 'reopening' && answer.kind === 'report') this.#resume(answer.report);
    else {
      // The counter is no longer in the epoch. It refuses the voting calls that follow.
      this.#last = undefined;
      this.#sendNext();
    }
  }

  #resume(report: Report): void {
    const last = this.#last!.report;
    const progress = report.view - last.view || compareVotes(report, last);
    if (progress < 0) {
      this.#phase = 'renewing';
      this.#link.onRollback();
      this.#link.send({ kind: 'renew' });
    } else if (progress > 0 && this.#isInDoubt && isVoting(this.#waiting[0]!.call)) {
      this.#finishCall({ kind: 'report', report });
    } else {
      this.#last = { epoch: this.#last!.epoch, report };
      this.#sendNext();
    }
  }

  #finishCall(answer: CounterAnswer): void {
    const { call, done } = this.#waiting.shift()!;
    this.#isInDoubt = false;
    const epoch = call.kind === 'open' ? call.epoch : this.#last?.epoch;
    if (answer.kind === 'report') this.#last = epoch && { epoch, report: answer.report };
    else if (call.kind === 'renew') this.#last = undefined;
    this.#sendNext();
    done(answer);
  }

  #sendNext(): void {
    const next = this.#waiting[0];
    this.#phase = next === undefined ? 'idle' : 'calling';
    if (next !== undefined) this.#link.send(next.call);
  }
}

const isVoting = ({ kind }: CounterCall): boolean =>
  kind === 'propose' || kind === 'accept' || kind === 'leave' || kind === 'lead';
