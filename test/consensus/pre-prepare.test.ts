/** The time of a proposal when one clock is wrong or Byzantine. */
import t from 'tap';
import type { Input } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { hasFreeBatches } from '../../orderer/consensus/shared/batch-pool.ts';
import { nullProposal } from '../../orderer/consensus/shared/proposing.ts';
import type { Proposal } from '../../orderer/consensus/types.ts';
import { batch, config, genesis, initialStatus } from './fixtures.ts';

/** The time that the primary proposes, given its own clock and those of the others, ms. */
function proposedTime(own: number, others: readonly number[]): number | undefined {
  const replica = initialState({ ...config, self: 0 }, { certificate: genesis });
  const connected = [true, true, true, true];
  const statuses = others.map((clock, index): Input => {
    const message = { ...initialStatus, view: 0, requestedView: 0, clock };
    return { kind: 'message', from: index + 1, message };
  });
  const inputs: Input[] = [
    { kind: 'tick', clock: own, missedTicks: 0, connected },
    ...statuses,
    { kind: 'ready', reference: batch(0, 1) },
    { kind: 'tick', clock: own, missedTicks: 0, connected },
  ];
  const effects = inputs.flatMap((input) => step(replica, input));
  const message = effects
    .flatMap((effect) => (effect.kind === 'multicast' ? [effect.message] : []))
    .find(({ kind }) => kind === 'pre-prepare');
  return message?.kind === 'pre-prepare' ? message.proposal.time : undefined;
}

t.test(
  'pre-prepare: a primary with a wrong clock proposes the time of the others (T1)',
  async (t) => {
    t.equal(proposedTime(1_000, [600_000, 600_001, 600_002]), 600_000, 'behind');
    t.equal(proposedTime(900_000, [600_000, 600_001, 600_002]), 600_001, 'ahead');
  },
);

t.test('pre-prepare: a single Byzantine clock does not change the time (T1)', async (t) => {
  t.equal(proposedTime(600_000, [600_001, 9e12, 600_002]), 600_001);
  t.equal(proposedTime(600_000, [600_001, 0, 600_002]), 600_000);
  t.equal(proposedTime(600_000, [9e12]), 600_000, 'not even before the others have sent a status');
});

const proposalOf = (sequence: number, time = 0) =>
  ({ content: 'batches', sequence, time, references: [batch(2, 1), batch(3, 1)] }) as const;

function prePrepare(from: number, view: number, proposal: Proposal): Input {
  const digest = config.digests.proposal(proposal);
  return { kind: 'message', from, message: { kind: 'pre-prepare', view, proposal, digest } };
}

t.test('pre-prepare: a votable batch gets a vote in its proposal, and is not pooled', async (t) => {
  const replica = initialState(config, { certificate: genesis });
  const isVoting = (input: Input): boolean =>
    step(replica, input).some(
      (effect) => effect.kind === 'multicast' && effect.message.kind === 'prepare',
    );
  const [first, second] = proposalOf(1).references;
  const effects = step(replica, prePrepare(0, 0, proposalOf(1)));
  t.match(
    effects.filter(({ kind }) => kind === 'fetch'),
    [{ references: [first, second], areVoted: false }],
    'the payload stage hears of them at once',
  );
  t.notOk(isVoting({ kind: 'votable', reference: first, content: 'any' }));
  t.notOk(isVoting({ kind: 'votable', reference: second, content: 'config' }), 'wrong content');
  t.notOk(isVoting({ kind: 'votable', reference: { ...second, count: 9 }, content: 'batches' }));
  t.ok(isVoting({ kind: 'votable', reference: second, content: 'batches' }));
  t.equal(replica.pool.batches.size, 0);
});

t.test('pre-prepare: a request does not make a replica keep a proposal', async (t) => {
  const replica = initialState(config, { certificate: genesis });
  for (let round = 1; round <= 50; round++) {
    const proposal = proposalOf(1, round);
    const digest = config.digests.proposal(proposal);
    step(replica, prePrepare(3, 3 + 4 * round, proposal));
    const message = { kind: 'proposal-request', sequence: 1, digest } as const;
    step(replica, { kind: 'message', from: 3, message });
  }
  t.equal(replica.slots[1]?.proposals.size, 0);
});

t.test(
  'pool: a batch is free again when another proposal was decided for its sequence',
  async (t) => {
    const replica = initialState(config, { certificate: genesis });
    for (const reference of proposalOf(1).references) step(replica, { kind: 'ready', reference });
    step(replica, prePrepare(0, 0, proposalOf(1, 5)));
    t.notOk(hasFreeBatches(replica));
    const digest = config.digests.proposal(nullProposal(1));
    for (const from of [2, 3])
      step(replica, { kind: 'message', from, message: { kind: 'decided', sequence: 1, digest } });
    const point = { sequence: 1, height: 1, tip: '', state: '' };
    step(replica, { kind: 'assembled', ...point, effective: [], obsolete: [] });
    t.ok(hasFreeBatches(replica));
  },
);
