/** What a replica has decided can be rebuilt from its journal, for an operator's restart. */
import t from 'tap';
import type { CoreRecord } from '../../orderer/consensus/pbft/message.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { proposalDigest } from '../../orderer/consensus/shared/wire/proposals.ts';
import { twoPhase } from '../../orderer/consensus/two-phase/two-phase.ts';
import type { Proposal } from '../../orderer/consensus/types.ts';
import { genesisCertificate } from './core-simulation/simulated-chain.ts';
import { config } from './fixtures.ts';
import { batch, context, Host, TestedCore } from './two-phase/fixtures.ts';

const pbftContext = { ...context, n: config.n };

/** Starts a replica of PBFT from the bytes of these records. */
function startPbft(written: readonly CoreRecord[]) {
  const records = written.map(
    (record) => pbft.records.decode(pbftContext, pbft.records.encode(record))!,
  );
  const start = { certificate: genesisCertificate, records, isCheckingChains: false, clock: 0 };
  return Object.assign(pbft.restore(config, pbftContext, start), { isAwaitingPeerHistory: false });
}

const proposalOf = (sequence: number, time = 0): Proposal => ({
  content: 'batches',
  sequence,
  time,
  references: [batch(0, sequence)],
});

function voteFor(proposal: Proposal, view = 0): CoreRecord {
  return { kind: 'pre-prepared', view, proposal, digest: proposalDigest(pbftContext, proposal) };
}

t.test('journalled order: has a decision of PBFT that was not the own vote', async (t) => {
  const decided = proposalOf(1, 5);
  const digest = proposalDigest(pbftContext, decided);
  for (const votes of [[], [voteFor(proposalOf(1))], [voteFor(proposalOf(2))]]) {
    const state = startPbft(votes);
    const effects = [
      ...[0, 2].map(
        (from) => ({ from, message: { kind: 'decided', sequence: 1, digest } }) as const,
      ),
      { from: 0, message: { kind: 'proposal-response', proposal: decided, digest } } as const,
    ].flatMap((input) => pbft.step(state, { kind: 'message', ...input }));
    effects.push(...pbft.step(state, { kind: 'ready', reference: batch(0, 1) }));
    t.ok(effects.some(({ kind }) => kind === 'decide'));
    const written = effects.flatMap((effect) => (effect.kind === 'persist' ? effect.record : []));
    const { proposals, doubt } = pbft.journalledOrder(startPbft([...votes, ...written]), 0);
    t.same([proposals[0], doubt], [decided, undefined]);
  }
});

t.test('journalled order: has the last vote of PBFT, and doubts an earlier record', async (t) => {
  const votes = [voteFor(proposalOf(1)), voteFor(proposalOf(1, 5), 1), voteFor(proposalOf(3))];
  const expected = [proposalOf(1, 5), proposalOf(3)];
  t.match(pbft.journalledOrder(startPbft(votes), 0), { proposals: expected, doubt: undefined });
  const withoutProposal = startPbft([...votes, { kind: 'learned', sequence: 2 }]);
  t.match(pbft.journalledOrder(withoutProposal, 0).doubt, { why: /decided sequence 2/ });
});

t.test('journalled order: doubts two chains in `hybrid`, also in a later view', async (t) => {
  const links = [1, 2].map((time) => new Host(0).propose({ time }).link);
  const core = new TestedCore(
    { self: 2 },
    links.map((link) => ({ kind: 'link', link })),
  );
  const [leader, other] = [new Host(1), new Host(0)];
  const reports = [leader, other].map((host) => host.call({ kind: 'leave', view: 1 }));
  core.receive(1, { kind: 'report', report: leader.call({ kind: 'lead', view: 1, reports }) });
  t.equal(core.state.view, 1);
  t.match(twoPhase.journalledOrder(core.state, 0), {
    proposals: { length: 0 },
    doubt: { why: /several proposals for sequence 1/, proposals: { length: 2 } },
  });
});

t.test('restore: a counter that is behind the own report in a proof was rolled back', async (t) => {
  const { link, report } = new Host(0).propose();
  const reports = [report, new Host(1).call({ kind: 'accept', report })];
  // The counter of a tested core is new.
  const { state } = new TestedCore({}, [
    { kind: 'link', link },
    { kind: 'proof', reports },
  ]);
  t.match(state, { recovering: true, counterFault: /has forgotten a vote/ });
});

t.test(
  'journalled order: a chain has the view of its vote, and not the requested one',
  async (t) => {
    const core = new TestedCore({ self: 2 });
    core.follow(new Host(0));
    for (const from of [0, 1])
      core.receive(from, {
        kind: 'report',
        report: new Host(from).call({ kind: 'leave', view: 3 }),
      });
    t.equal(core.state.own.view, 3);
    t.equal(twoPhase.journalledOrder(core.state, 0).chainView, 0);
  },
);

t.test('journalled order: of two journalled chains, has the one that was decided', async (t) => {
  const [other, { link, report }] = [new Host(0).propose({ time: 1 }), new Host(0).propose()];
  const records = [other.link, link].map((each) => ({ kind: 'link', link: each }) as const);
  const core = new TestedCore({ self: 2 }, records);
  const effects = [
    ...core.input({ kind: 'ready', reference: batch(0, 1) }),
    ...core.receive(0, { kind: 'report', report }),
  ];
  t.ok(effects.some(({ kind }) => kind === 'decide'));
  const written = effects.flatMap((effect) => (effect.kind === 'persist' ? effect.record : []));
  const { state } = new TestedCore({ self: 2 }, [...records, ...written]);
  t.match(twoPhase.journalledOrder(state, 0), { proposals: [link.proposal], decided: 1 });
});
