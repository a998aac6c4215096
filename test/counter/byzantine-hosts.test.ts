/**
 * All hosts are Byzantine: they make any call in any order, with any report that a counter has ever given,
 * and with reports of keys of their own. They can restart a counter, and cannot change its state.
 */
import { strict as assert } from 'node:assert';
import t from 'tap';
import { Counter } from '../../counter/counter.ts';
import type { CounterCall, CounterEpoch, Report } from '../../counter/interface.ts';
import { sha256 } from '../../counter/process/platform.ts';
import { epochDigestOf, signedBytesOf } from '../../counter/report.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { channel, digestOf, openCounters, platformWith, sign } from './counters.ts';

const digests = [digestOf(0xaa), digestOf(0xbb)];
const ownKey = digestOf(0x66);

class Run {
  readonly #random: SeededRandom;
  readonly #epoch: CounterEpoch;
  readonly #counters: Counter[];
  /** By replica: the epoch that its host has opened last. */
  readonly #opened: CounterEpoch[];
  readonly #reports: Report[] = [];
  /** The reports that a correct replica would count. */
  readonly valid: Report[] = [];
  /** By head: the chain, with a letter for each proposal. */
  readonly chains = new Map<string, string>();

  constructor(n: number, seed: number) {
    this.#random = new SeededRandom(BigInt(seed), 'hosts');
    ({ epoch: this.#epoch, counters: this.#counters } = openCounters(n));
    this.#opened = this.#counters.map(() => this.#epoch);
    this.chains.set(this.#epoch.id, '');
  }

  step(): void {
    const random = this.#random;
    const replica = random.below(this.#counters.length);
    const { key } = this.#epoch.members[replica]!;
    if (random.chance(0.01)) {
      this.#counters[replica] = new Counter(
        platformWith(key),
        channel,
        this.#counters[replica]!.state,
      );
      this.#call(replica, { kind: 'open', epoch: this.#opened[replica]! });
    } else if (random.chance(0.003)) {
      this.#call(replica, { kind: 'renew' });
      this.#call(replica, { kind: 'open', epoch: this.#epoch });
    } else if (random.chance(0.005)) {
      this.#openAgain(replica);
    } else if (random.chance(0.06)) {
      this.#changeView(replica);
    } else {
      this.#call(replica, this.#chooseVote(replica));
    }
  }

  /** Single calls rarely add up to a view change. Some hosts leave, and the primary tries twice to lead. */
  #changeView(replica: number): void {
    const some = <T>(items: readonly T[]): T[] => items.filter(() => this.#random.chance(0.75));
    const view = this.#viewOf(replica) + 1;
    const start = this.#reports.length;
    for (const each of some([...this.#counters.keys()])) this.#call(each, { kind: 'leave', view });
    const waiting = this.#reports.slice(start);
    for (const _ of [1, 2])
      this.#call(view % this.#counters.length, { kind: 'lead', view, reports: some(waiting) });
  }

  #viewOf(replica: number): number {
    return this.#counters[replica]!.state.epoch?.position.view ?? 0;
  }

  /** Tries to get a fresh state whose reports count in the epoch: with a higher number, or other members. */
  #openAgain(replica: number): void {
    const number = this.#opened[replica]!.number + 2;
    const members = this.#epoch.members.map((member, other) =>
      other === replica ? member : { ...member, key: ownKey },
    );
    const epoch = { ...this.#epoch, ...this.#random.pick([{ number }, { members }]) };
    if (epoch.number === number)
      this.#call(replica, { kind: 'open', epoch: { ...epoch, number: number - 1, id: ownKey } });
    this.#opened[replica] = epoch;
    this.#call(replica, { kind: 'open', epoch });
  }

  #chooseVote(replica: number): CounterCall {
    const random = this.#random;
    const own = this.#viewOf(replica);
    const view = Math.max(0, own + random.pick([-1, 0, 0, 0, 0, 1]));
    const waiting = this.#reports.filter((report) => report.view === view);
    const pickReport = (from: readonly Report[]): Report =>
      from.length === 0 || random.chance(0.03) ? this.#forge(replica, view) : random.pick(from);
    const choice = random.next();
    if (choice < 0.03) return { kind: 'leave', view: own + random.pick([0, 1, 1, 1, 2]) };
    const proposals = Array.from({ length: random.pick([1, 1, 8]) }, () => random.pick(digests));
    if (choice < 0.35) return { kind: 'propose', digests: proposals };
    if (choice < 0.8) return { kind: 'accept', report: pickReport(this.#reports.slice(-12)) };
    const length = 1 + random.below(this.#counters.length);
    return { kind: 'lead', view, reports: Array.from({ length }, () => pickReport(waiting)) };
  }

  #forge(host: number, view: number): Report {
    const { id: head, sequence } = this.#epoch;
    const replica = this.#random.below(this.#counters.length);
    const report = { replica, view, votedView: this.#random.below(view + 2), sequence, head };
    const bytes = signedBytesOf(epochDigestOf(sha256, this.#opened[host]!), report);
    return { ...report, signature: sign(ownKey, bytes) };
  }

  #call(replica: number, call: CounterCall): void {
    const before = this.#counters[replica]!.state.epoch?.position.head;
    const answer = this.#counters[replica]!.call(call);
    if (answer.kind !== 'report') return;
    const { report } = answer;
    if (call.kind === 'propose') {
      const letters = call.digests.map((digest) => digest[0]).join('');
      this.chains.set(report.head, this.chains.get(before!) + letters);
    }
    this.#reports.push(report);
    const bytes = signedBytesOf(epochDigestOf(sha256, this.#epoch), report);
    if (report.signature === sign(this.#epoch.members[report.replica]!.key, bytes))
      this.valid.push(report);
  }
}

/** Returns the number of views with a decision. Throws if the votes could make two replicas fork. */
function check({ valid, chains }: Run, n: number): number {
  const votes = valid.map(({ replica, votedView, head }) => ({
    replica,
    votedView,
    chain: chains.get(head)!,
  }));
  const decidingViews = new Set<number>();
  for (const { votedView, chain } of votes) {
    const ofView = votes.filter((other) => other.votedView === votedView);
    for (const other of ofView)
      assert(
        other.chain.startsWith(chain) || chain.startsWith(other.chain),
        `two chains in view ${votedView}`,
      );
    const voters = new Set(
      ofView.filter((other) => other.chain.startsWith(chain)).map(({ replica }) => replica),
    );
    if (2 * voters.size <= n || chain === '') continue;
    decidingViews.add(votedView);
    for (const later of votes.filter((other) => other.votedView > votedView))
      assert(
        later.chain.startsWith(chain),
        `view ${later.votedView} drops a decision of view ${votedView}`,
      );
  }
  return decidingViews.size;
}

for (const [n, runs] of [
  [3, 200],
  [4, 20],
  [5, 20],
] as const) {
  t.test(`counter: ${n} Byzantine hosts cannot make a later view drop a decision`, async (t) => {
    let runsWithViewChanges = 0;
    for (let seed = 1; seed <= runs; seed++) {
      const run = new Run(n, seed);
      for (let step = 0; step < 50 * n; step++) run.step();
      try {
        if (check(run, n) > 1) runsWithViewChanges += 1;
      } catch (error) {
        return t.fail(`seed ${seed}: ${(error as Error).message}`);
      }
    }
    return t.ok(
      runsWithViewChanges >= runs / 10,
      `${runsWithViewChanges} runs decide in several views`,
    );
  });
}
