/** Conditions of a vote that transcripts cannot show, and what the core tells the other stages. */
import t from 'tap';
import type { CounterAnswer } from '../../../counter/interface.ts';
import type { Effect } from '../../../orderer/consensus/two-phase/message.ts';
import { step } from '../../../orderer/consensus/two-phase/step.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { initialStatus } from '../fixtures.ts';
import { batch, config, Host, sent, TestedCore } from './fixtures.ts';
import { startTwoPhase } from './start.ts';

const fetches = (effects: readonly Effect[]) => effects.filter((effect) => effect.kind === 'fetch');

t.test('votes: a proposal whose time is ahead waits for the clock', async (t) => {
  const reasons: string[] = [];
  const core = new TestedCore({ trace: (_, { reason }) => reasons.push(reason) });
  core.follow(new Host(0), { time: 5000 });
  core.tick(1, 2999);
  t.equal(core.state.own.sequence, 0);
  t.match(reasons.join('\n'), /time is ahead/);
  core.tick(1, 3000);
  t.equal(core.state.own.sequence, 1);
});

t.test(
  'votes: while too many bytes are not certified, a chain grows by one sequence only',
  async (t) => {
    const core = new TestedCore({ uncertifiedBytesMax: 1 });
    const primary = new Host(0);
    core.follow(primary);
    const effective = core.state.lastDecision!.proposal.references;
    const point = { sequence: 1, height: 1, tip: '', state: '' };
    core.input({ kind: 'assembled', ...point, effective, obsolete: [] });
    const [second, third] = [primary.propose(), primary.propose()];
    for (const { link } of [second, third]) {
      core.input({ kind: 'ready', reference: link.proposal.references[0]! });
      core.receive(0, { kind: 'proposal', view: 0, link });
    }
    core.receive(0, { kind: 'report', report: third.report });
    t.equal(core.state.own.sequence, 1);
    core.input({ kind: 'certified', sequence: 1 });
    t.equal(core.state.own.sequence, 3);
  },
);

t.test('votes: none is above the window, or for a batch of another kind or size', async (t) => {
  const core = new TestedCore();
  const primary = new Host(0);
  for (let i = 0; i <= config.window; i++) core.follow(primary);
  t.match(core.state, { own: { sequence: config.window }, decided: config.window });
  for (const [isConfig, count] of [
    [true, 1],
    [false, 2],
  ] as const) {
    const other = new TestedCore();
    const { link, report } = new Host(0).propose();
    other.receive(0, { kind: 'proposal', view: 0, link });
    other.receive(0, { kind: 'report', report });
    other.input({ kind: 'ready', reference: { ...batch(0, 1), count }, isConfig });
    t.equal(other.state.own.sequence, 0);
  }
});

t.test('votes: a votable batch completes the chain that waits for it', async (t) => {
  const core = new TestedCore();
  const { link, report } = new Host(0).propose({ references: [batch(0, 1), batch(0, 2)] });
  core.receive(0, { kind: 'proposal', view: 0, link });
  core.receive(0, { kind: 'report', report });
  for (const reference of link.proposal.references) {
    core.input({ kind: 'votable', reference, content: 'config' });
    t.equal(core.state.decided, 0, 'not with another content');
    core.input({ kind: 'votable', reference, content: 'batches' });
  }
  t.equal(core.state.decided, 1);
  t.equal(core.state.pool.batches.size, 0);
});

t.test(
  'payload: a missing batch is named at once, and counts as voted for after its decision',
  async (t) => {
    const core = new TestedCore();
    const { link, report } = new Host(0).propose();
    const effects = core.receive(0, { kind: 'proposal', view: 0, link });
    t.match(fetches(effects), [{ voters: { length: 0 }, areVoted: false }]);
    core.receive(0, { kind: 'report', report });
    core.receive(2, { kind: 'report', report: new Host(2).call({ kind: 'accept', report }) });
    t.match(fetches(core.tick(config.statusTicks)), [{ voters: [0, 2], areVoted: true }]);
  },
);

t.test('payload: a vote for another head does not vouch for a missing batch', async (t) => {
  const core = new TestedCore();
  const { link } = new Host(0).propose();
  const { report } = new Host(0).propose({ references: [batch(0, 2)] });
  core.receive(0, { kind: 'proposal', view: 0, link });
  core.receive(0, { kind: 'report', report });
  t.equal(core.state.reports[0]!.sequence, link.proposal.sequence);
  t.match(fetches(core.tick(config.statusTicks)), [
    { references: link.proposal.references, voters: { length: 0 } },
  ]);
});

t.test('status: names the last sequence in the journal', async (t) => {
  const core = new TestedCore();
  const status = twoPhase.status(core.state);
  core.follow(new Host(0));
  t.match(status, { decided: 1, lastJournalled: 1, fastDecisions: 0, counterFault: undefined });
});

t.test(
  'counter: an answer that is no report of this replica ends its votes, also after a trim',
  async (t) => {
    const identity = { key: '', instance: '', epochNumber: 0, userId: 0 };
    const answers: [CounterAnswer, RegExp][] = [
      [{ kind: 'refusal', code: 'other-instance' }, /refused .*another instance/],
      [{ kind: 'identity', identity }, /with a report/],
      [{ kind: 'report', report: new Host(2).call({ kind: 'report' }) }, /with a report/],
    ];
    for (const [answer, counterFault] of answers) {
      const state = startTwoPhase(config, []);
      step(state, { kind: 'chains-checked', isOldCopy: false });
      t.strictSame(sent(step(state, { kind: 'counter-answered', answer }), 'report'), []);
      t.match(twoPhase.status(state), { recovering: true, counterFault });
      t.ok(startTwoPhase(config, twoPhase.retainedRecords(state)).recovering);
    }
  },
);

t.test('counter: a report that arrives after the replica has abstained is not sent', async (t) => {
  const state = startTwoPhase(config, []);
  step(state, { kind: 'proposal-due' });
  step(state, { kind: 'abstain' });
  const answer = {
    kind: 'report',
    report: new Host(config.self).call({ kind: 'report' }),
  } as const;
  t.strictSame(sent(step(state, { kind: 'counter-answered', answer }), 'report'), []);
});

t.test(
  'status: the vote with which a view begins is pending work, also without its chain',
  async (t) => {
    const core = new TestedCore();
    const [first, next] = [new Host(0), new Host(2)];
    first.propose();
    const reports = [first, next].map((host) => host.call({ kind: 'leave', view: 2 }));
    core.receive(2, { kind: 'report', report: next.call({ kind: 'lead', view: 2, reports }) });
    t.match(twoPhase.status(core.state), { view: 2, accepted: 1, decided: 0, isIdle: false });
  },
);

t.test('journal: the last report outlives a trim', async (t) => {
  const core = new TestedCore({ name: 'crash', b: 0 });
  core.follow(new Host(0));
  const restored = startTwoPhase(core.state.config, twoPhase.retainedRecords(core.state));
  t.match(restored.own, { sequence: 1, head: core.state.own.head });
});

t.test(
  'time: after a jump of its clock, a primary proposes no time ahead of the others',
  async (t) => {
    const core = new TestedCore({ self: 0 });
    core.tick(1, 1_000_000);
    // The process was suspended for a minute. It reads the statuses before its next tick.
    const lastReceived = [0, 1, 2].map(() => ({ view: 0, sequence: 0 }));
    const status = { ...initialStatus, view: 0, requestedView: 0, clock: 1_060_000, lastReceived };
    for (const from of [1, 2]) core.receive(from, status);
    core.tick(1, 1_060_000);
    const effects = core.input({ kind: 'ready', reference: batch(0, 1) });
    t.match(sent(effects, 'proposal'), [{ link: { proposal: { time: 1_060_000 } } }]);
  },
);
