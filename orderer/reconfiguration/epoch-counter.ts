/**
 * The trusted counter as the replica of one `hybrid` epoch calls it. The epoch is opened at the counter
 * when its config block is on disk: a counter never returns to an earlier epoch, so the orderer must
 * not either.
 *
 * A counter that is unreachable, or has another key than the config lists, may yet return with all its
 * votes. So a call waits meanwhile, and nothing is changed. A counter with the listed key that cannot
 * continue the epoch is *lost*: the replica is recovering then (`amnesia-recovery.ts`).
 */
import { strict as assert } from 'node:assert';
import {
  type CounterAnswer,
  type CounterCall,
  type CounterEpoch,
  type CounterMember,
  type RefusalCode,
  refusalCauses,
} from '../../counter/interface.ts';
import type { ReplicaCounter } from '../channel/dependencies.ts';
import type { ReplicaId } from '../consensus/types.ts';
import type { Services } from '../services/services.ts';
import type { OwnCounter } from './own-counter.ts';

export type EpochCounterDependencies = Pick<Services, 'journal' | 'log'> & {
  readonly counter: OwnCounter;
  readonly epoch: CounterEpoch;
  readonly self: ReplicaId;
  /** Called once. */
  readonly onLost: () => void;
};

/** A problem is logged when it has lasted for this long. A connection takes a moment after a start. */
const logDelayTicks = 3;

const otherInstance =
  'the counter has another instance than the config lists: it was renewed, or its state was lost, damaged or copied';

export class EpochCounter implements ReplicaCounter {
  readonly #dependencies: EpochCounterDependencies;
  readonly #listed: CounterMember;
  #phase: 'unstored' | 'stored' | 'opening' | 'open' | 'closed' = 'unstored';
  #lossCause: string | undefined;
  /** Of the last attempt to open the epoch. */
  #refusal: RefusalCode | undefined;
  #waiting:
    | { readonly call: CounterCall; readonly done: (answer: CounterAnswer) => void }
    | undefined;
  #loggedProblem: string | undefined;
  #unloggedTicks = 0;

  constructor(dependencies: EpochCounterDependencies) {
    this.#dependencies = dependencies;
    this.#listed = dependencies.epoch.members[dependencies.self]!;
  }

  /** Call when the journal has been given the config block. */
  start(): void {
    this.#dependencies.journal.whenDurable(() => {
      if (this.#phase === 'unstored') this.#phase = 'stored';
      this.#advance();
    });
  }

  /** A call that reached the counter later could count in the next epoch. */
  close(): void {
    this.#phase = 'closed';
  }

  get isLost(): boolean {
    return this.#lossCause !== undefined;
  }

  /** True until the listed counter has said whether it can continue this epoch. */
  get isUnanswered(): boolean {
    return this.#phase !== 'open' && !this.isLost && this.#refusal === undefined;
  }

  /** True if the counter is reachable, and has the key that the config lists. */
  get hasListedKey(): boolean {
    return this.#dependencies.counter.identity?.key === this.#listed.key;
  }

  /** Why the replica cannot vote with the counter; undefined if nothing is known against it. */
  get problem(): string | undefined {
    const { status } = this.#dependencies.counter;
    if (status.kind === 'unreachable') return `the counter is unreachable: ${status.cause}`;
    const { key, instance } = status.identity;
    if (key !== this.#listed.key)
      return `the counter has the key ${key}, and the config lists ${this.#listed.key}: start the listed counter at counter.socket, or list this one by a config update`;
    // The loss itself is recorded only at the next tick.
    if (instance !== this.#listed.instance) return this.#lossCause ?? otherInstance;
    return this.#lossCause ?? (this.#refusal && refusalCauses[this.#refusal]);
  }

  call(call: CounterCall, done: (answer: CounterAnswer) => void): void {
    assert(this.#waiting === undefined, 'a replica makes one call at a time');
    this.#waiting = { call, done };
    this.#advance();
  }

  tick(): void {
    this.#advance();
    const { problem } = this;
    this.#unloggedTicks = problem === this.#loggedProblem ? 0 : this.#unloggedTicks + 1;
    if (this.#unloggedTicks < logDelayTicks || this.#phase === 'closed') return;
    this.#loggedProblem = problem;
    const { log } = this.#dependencies;
    if (problem === undefined) log({ level: 'info', message: 'counter usable again' });
    else log({ level: 'error', message: 'counter not usable', why: problem });
  }

  #advance(): void {
    const { counter, epoch } = this.#dependencies;
    if (this.#phase === 'unstored' || this.#phase === 'closed') return;
    if (this.isLost || !this.hasListedKey) return;
    if (counter.identity?.instance !== this.#listed.instance) this.#lose(otherInstance);
    else if (this.#phase === 'stored') {
      this.#phase = 'opening';
      counter.call({ kind: 'open', epoch }, (answer) => this.#onOpened(answer));
    } else if (this.#phase === 'open' && this.#waiting !== undefined) {
      const { call, done } = this.#waiting;
      this.#waiting = undefined;
      counter.call(call, done);
    }
  }

  /** After a refusal that is no loss, the next tick tries again. */
  #onOpened(answer: CounterAnswer): void {
    if (this.#phase === 'closed') return;
    this.#refusal = answer.kind === 'refusal' ? answer.code : undefined;
    this.#phase = this.#refusal === undefined ? 'open' : 'stored';
    if (this.#refusal === undefined) this.#advance();
    else if (this.#refusal === 'other-instance') this.#lose(otherInstance);
    else if (this.#refusal === 'old-epoch')
      this.#lose(
        'the counter has opened a later epoch: the folder of the orderer is an old copy, or an earlier channel had this name',
      );
  }

  #lose(why: string): void {
    if (this.isLost) return;
    this.#lossCause = why;
    this.#dependencies.onLost();
  }
}
