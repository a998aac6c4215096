/** What a fast decision needs, and how it survives a view change, also where n is not four. */
import t from 'tap';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import type { Effect, ViewChange } from '../../orderer/consensus/pbft/message.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { startViewChange } from '../../orderer/consensus/pbft/view-change.ts';
import { computeViewStart } from '../../orderer/consensus/pbft/view-start.ts';
import { config, genesis } from './fixtures.ts';
import { TranscriptPlayer } from './transcript-player.ts';

/** Orders one batch among n replicas, after these commands. */
function order(n: number, ...commands: readonly string[]): TranscriptPlayer<Replica> {
  const player = new TranscriptPlayer<Replica>();
  for (const command of [`cluster n=${n} fastPath=1`, ...commands, 'ready all a/1', 'settle'])
    player.run(command);
  return player;
}

t.test('fast path: needs the PREPAREs of all replicas, also of more than 3f+1', async (t) => {
  for (const n of [4, 5, 6, 7]) {
    const lacksOne = order(n, `drop all ${n - 1} → all`).coreOf(0);
    t.match(lacksOne, { decided: 1, fastPath: { decisions: 0 } }, `${n - 1} of ${n}`);
    t.match(
      order(n, 'drop commit all → all').coreOf(0),
      { fastPath: { decisions: 1 } },
      `all ${n}`,
    );
  }
});

t.test(
  'fast path: the view-change of a replica that has decided fast has its vote in Q',
  async (t) => {
    const replica = order(4, 'drop commit all → all').coreOf(1);
    t.equal(replica.fastPath.decisions, 1);
    const effects: Effect[] = [];
    startViewChange(replica, 1, effects);
    t.match(effects, [{ kind: 'sign', message: { prePrepared: [{ sequence: 1, view: 0 }] } }]);
  },
);

t.test('rule B: chooses a digest that f+1 replicas have in Q, and none that f have', async (t) => {
  for (const n of [4, 7, 10]) {
    const faultModel = byzantineFaultModel(n);
    const chooseWith = (voters: number): string | undefined => {
      const viewChanges = Array.from(
        { length: faultModel.quorum },
        (_, from): ViewChange => ({
          kind: 'view-change',
          view: 1,
          from,
          checkpoint: genesis,
          prepared: [],
          prePrepared: from < voters ? [{ sequence: 1, view: 0, digest: 'voted' }] : [],
          proof: '',
        }),
      );
      const start = computeViewStart({ ...config, ...faultModel, fastPath: true }, viewChanges);
      return start?.choices[0]?.digest;
    };
    t.equal(chooseWith(faultModel.f + 1), 'voted', `${faultModel.f + 1} of ${n}`);
    t.equal(chooseWith(faultModel.f), '1/0', `${faultModel.f} of ${n}: a null request`);
  }
});
