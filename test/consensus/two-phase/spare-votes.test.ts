/** Backups in the fault model `hybrid` vote for large proposals in rotation. */
import t from 'tap';
import { faultModelOf } from '../../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import { holdIfSpare } from '../../../orderer/consensus/two-phase/spare-votes.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { Host, TestedCore } from './fixtures.ts';

/** Every proposal is large. The votes of replica 2 are spare in odd sequences. */
const createBackup = (changes: Partial<ReplicaConfig> = {}) =>
  new TestedCore({ self: 2, viewTimeoutTicks: 15, largeProposalEnvelopesMin: 1, ...changes });

/** The sequence of the backup's last vote after each of four proposals. */
function followFour(core: TestedCore, otherBackup?: Host): number[] {
  const primary = new Host(0);
  return Array.from({ length: 4 }, () => {
    core.follow(primary);
    const report = otherBackup?.call({ kind: 'accept', report: core.state.highest });
    if (report !== undefined) core.receive(report.replica, { kind: 'report', report });
    return core.state.own.sequence;
  });
}

t.test('spare votes: two backups alternate, and decide each sequence', async (t) => {
  const [first, second] = [createBackup({ self: 1 }), createBackup()];
  t.strictSame(followFour(first, new Host(2)), [1, 1, 3, 3]);
  t.strictSame(followFour(second, new Host(1)), [0, 2, 2, 4]);
  t.strictSame([first.state.decided, second.state.decided], [4, 4]);
});

t.test('spare votes: none for small proposals, or beside a backup that fails', async (t) => {
  const small = createBackup({ largeProposalEnvelopesMin: 1000 });
  t.strictSame(followFour(small, new Host(1)), [1, 2, 3, 4]);
  t.strictSame(followFour(createBackup()), [0, 2, 3, 4], 'a silent backup delays one sequence');
  const alone = createBackup();
  alone.input({ kind: 'tick', clock: 0, missedTicks: 0, connected: [true, false, true] });
  t.strictSame(followFour(alone), [1, 2, 3, 4]);
});

t.test('spare votes: a hold ends after five ticks, or a third of the view timeout', async (t) => {
  for (const [viewTimeoutTicks, holdTicks] of [
    [100, 5],
    [6, 2],
  ] as const) {
    const core = createBackup({ viewTimeoutTicks });
    core.follow(new Host(0));
    core.tick(holdTicks - 1);
    t.match(core.state, { accepted: 1, decided: 0 });
    core.tick();
    t.equal(core.state.decided, 1);
  }
});

t.test('spare votes: one follows its decision, which the primary may not know', async (t) => {
  const core = createBackup();
  core.follow(new Host(0));
  const report = new Host(1).call({ kind: 'accept', report: core.state.highest });
  core.receive(1, { kind: 'report', report });
  const effective = core.state.lastDecision!.proposal.references;
  const point = { sequence: 1, height: 2, tip: '', state: '' };
  core.input({ kind: 'assembled', ...point, effective, obsolete: [] });
  core.input({ kind: 'certified', sequence: 1 });
  const observe = () => [core.state.own.sequence, twoPhase.status(core.state).isIdle];
  t.strictSame(observe(), [0, false]);
  core.tick(5);
  t.strictSame(observe(), [1, true]);
});

t.test('spare votes: exactly a quorum votes at once, for each size and primary', async (t) => {
  const core = createBackup();
  core.follow(new Host(0));
  const { state } = core;
  for (let n = 2; n <= 9; n++) {
    const model = faultModelOf('hybrid', n);
    const replicas = [...Array(n).keys()];
    const countVotes = (view: number) =>
      replicas.filter((self) => {
        const config = { ...state.config, ...model, self };
        const backup = { ...state, view, config, quorum: model.quorum };
        return self === view || !holdIfSpare(backup, state.highest);
      }).length;
    t.strictSame(replicas.map(countVotes), Array(n).fill(model.quorum));
  }
});
