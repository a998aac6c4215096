/** Nothing is ordered in the views that an epoch skips, even if their primary is quicker than all statuses. */
import t from 'tap';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { timeoutTicks } from '../../orderer/consensus/shared/primary-watch.ts';
import { batch, config, genesis, initialStatus } from './fixtures.ts';
import { Host, TestedCore } from './two-phase/fixtures.ts';

const createReplica = (self: number, firstView: number) =>
  initialState({ ...config, self, firstView }, { certificate: genesis });

t.test('skipped views: no replica of PBFT proposes or votes there', async (t) => {
  const reference = batch(0, 1);
  const proposal = { content: 'batches', sequence: 1, time: 0, references: [reference] } as const;
  const progressWith = (firstView: number) => {
    const [primary, backup] = [createReplica(0, firstView), createReplica(1, firstView)];
    for (const state of [primary, backup]) step(state, { kind: 'ready', reference });
    const message = { kind: 'pre-prepare', view: 0, proposal, digest: 'a' } as const;
    step(backup, { kind: 'message', from: 0, message });
    return { proposed: primary.proposed, voted: backup.lastVoted };
  };
  t.strictSame(progressWith(0), { proposed: 1, voted: 1 });
  t.strictSame(progressWith(1), { proposed: 0, voted: 0 });
});

t.test('skipped views: one view change passes all, and does not double the timeout', async (t) => {
  const state = createReplica(1, 3);
  const message = { ...initialStatus, view: 0, requestedView: 0, suspectedView: 2 };
  for (const from of [2, 3]) step(state, { kind: 'message', from, message });
  t.equal(state.requestedView, 3);
  t.equal(timeoutTicks(state), config.viewTimeoutTicks);
});

t.test('skipped views: in hybrid, a vote there is neither accepted nor continued', async (t) => {
  const core = new TestedCore({ firstView: 1 });
  const liar = new Host(0);
  core.follow(liar);
  core.receive(0, { kind: 'report', report: liar.call({ kind: 'leave', view: 1 }) });
  t.match(core.state.own, { view: 1, votedView: 0, sequence: 0 });
  core.receive(2, { kind: 'report', report: new Host(2).call({ kind: 'leave', view: 1 }) });
  t.match(core.state, { view: 1, proposed: 1 }, 'the next primary proposes the batch itself');
});
