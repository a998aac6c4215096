/** The client's rules for a connection that ends, with a counter that restarts, is lost or is rolled back. */
import t from 'tap';
import { Counter, type CounterState } from '../../counter/counter.ts';
import { type CounterAnswer, type CounterCall, identityOf } from '../../counter/interface.ts';
import { Session } from '../../counter/session.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { channel, digestOf, openCounters, platformWith } from './counters.ts';

function connect() {
  const { epoch, counters } = openCounters(1);
  const { key, instance } = epoch.members[0]!;
  const link = {
    counter: new Counter(platformWith(key), channel, { instance }),
    sent: undefined as CounterCall | undefined,
    rollbacks: 0,
    answers: [] as CounterAnswer[],
    call: (call: CounterCall) => session.call(call, (answer) => link.answers.push(answer)),
    execute(): CounterAnswer {
      const call = link.sent!;
      link.sent = undefined;
      return link.counter.call(call);
    },
    answerAll(): void {
      while (link.sent !== undefined) session.answered(link.execute());
    },
    switchTo(counter: Counter): void {
      link.counter = counter;
      link.sent = undefined;
      session.disconnected();
      session.connected(identityOf(counter.call({ kind: 'identify' })).key);
      link.answerAll();
    },
    restart(state: CounterState): void {
      link.counter = new Counter(platformWith(key), channel, state);
      link.sent = undefined;
      session.disconnected();
      session.connected();
    },
  };
  const session: Session = new Session({
    send(call) {
      if (link.sent !== undefined) throw new Error('two calls are under way');
      link.sent = call;
    },
    onRollback: () => link.rollbacks++,
  });
  session.connected(key);
  return { epoch, session, link, undisturbed: counters[0]! };
}

const propose = { kind: 'propose', digests: [digestOf(0xaa)] } as const;

t.test('session: each call takes effect once, whenever the counter restarts', async (t) => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new SeededRandom(BigInt(seed), 'session');
    const { epoch, session, link, undisturbed } = connect();
    const calls: CounterCall[] = [{ kind: 'open', epoch }];
    for (let index = 1; index < 12; index++) {
      const others: CounterCall[] = [
        { kind: 'report' },
        { kind: 'identify' },
        { kind: 'leave', view: random.below(index) },
        { kind: 'open', epoch: { ...epoch, number: epoch.number + random.below(index) } },
      ];
      calls.push(random.chance(0.5) ? propose : random.pick(others));
    }
    for (const call of calls) link.call(call);
    while (link.sent !== undefined) {
      if (random.chance(0.6)) session.answered(link.execute());
      else {
        if (random.chance(0.5)) link.execute();
        link.restart(link.counter.state);
      }
    }
    const expected = calls.map((call) => undisturbed.call(call));
    if (JSON.stringify(link.answers) !== JSON.stringify(expected) || link.rollbacks > 0)
      return t.fail(`seed ${seed}`, { found: link.answers, wanted: expected });
  }
  return t.pass('the answers are those of a counter that never restarted');
});

t.test('session: a counter that has lost its state refuses the call under way', async (t) => {
  const { epoch, link } = connect();
  link.call({ kind: 'open', epoch });
  link.answerAll();
  link.call(propose);
  link.restart({ instance: 'f'.repeat(48) });
  link.answerAll();
  t.strictSame(link.answers[1], { kind: 'refusal', code: 'no-epoch' });
  t.equal(link.rollbacks, 0);
});

t.test(
  'session: a counter that returns with an older state is renewed before it votes',
  async (t) => {
    const { epoch, link } = connect();
    link.call({ kind: 'open', epoch });
    link.answerAll();
    const snapshot = link.counter.state;
    link.call(propose);
    link.answerAll();
    link.call(propose);
    link.restart(snapshot);
    link.answerAll();
    t.strictSame(link.answers[2], { kind: 'refusal', code: 'no-epoch' });
    t.not(link.counter.state.instance, snapshot.instance);
    t.equal(link.rollbacks, 1);
  },
);

t.test('session: the calls that wait are bounded', async (t) => {
  const { link } = connect();
  for (let count = 0; count < 1024; count++) link.call(propose);
  t.throws(() => link.call(propose), /more than 1024 calls wait/);
});

t.test('session: a lost answer is found after a wrong counter has had the socket', async (t) => {
  const { epoch, link } = connect();
  const own = link.counter;
  link.call({ kind: 'open', epoch });
  link.answerAll();
  link.call(propose);
  const lost = link.execute();
  link.call({ kind: 'identify' });
  link.switchTo(openCounters(2).counters[1]!);
  link.switchTo(own);
  t.match(link.answers.slice(1), [{ identity: { key: digestOf(2) } }, lost]);
});

t.test(
  'session: a counter with a new key gets no call that was meant for the old one',
  async (t) => {
    const { epoch, link } = connect();
    const next = openCounters(2);
    link.call({ kind: 'open', epoch });
    link.answerAll();
    link.call({ kind: 'leave', view: 1 });
    link.call({ kind: 'renew' });
    link.switchTo(next.counters[1]!);
    link.call({ kind: 'open', epoch: next.epoch });
    link.call({ kind: 'report' });
    link.answerAll();
    const [refused, unchanged] = [{ code: 'other-key' }, { report: { replica: 1, view: 0 } }];
    t.match(link.answers.slice(1), [refused, refused, unchanged, unchanged]);
  },
);
