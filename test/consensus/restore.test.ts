/** The state of a replica that is restored from journals in unusual order. */
import t from 'tap';
import type { CoreRecord, NewView, ViewChange } from '../../orderer/consensus/pbft/message.ts';
import { restore, retainedRecords } from '../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { configOf } from './lockstep/lockstep.ts';
import { newViewOf, proposalOf } from './readable-digests.ts';

const genesis = { sequence: 0, height: 1, tip: 'genesis', state: 'genesis', signatures: [] };

function viewChange(from: number, view: number): ViewChange {
  const nothing = { prepared: [], prePrepared: [], proof: 'signed' };
  return { kind: 'view-change', view, from, checkpoint: genesis, ...nothing };
}

const viewChanges = [0, 1, 2].map((from) => viewChange(from, 1));
const newView = newViewOf(1, viewChanges);
const viewRecords = (...messages: (ViewChange | NewView)[]): CoreRecord[] =>
  messages.map((message) => ({ kind: 'view', message }));
const restored = (records: readonly CoreRecord[], certificate = genesis): Replica =>
  restore(configOf(4, 3), records, { certificate });

t.test(
  'restore: the requested view is kept if an earlier view is written behind it (R42)',
  async (t) => {
    t.match(restored(viewRecords(viewChange(3, 2), ...viewChanges, newView)), {
      view: 1,
      requestedView: 2,
    });
  },
);

t.test('restore: retained records restore view, requested view and recovery', async (t) => {
  const ownViewChange = viewRecords(viewChange(3, 2));
  const before = restored([
    { kind: 'recovering' },
    ...viewRecords(...viewChanges, newView),
    ...ownViewChange,
  ]);
  const { view, requestedView, recovering } = restored(retainedRecords(before));
  t.same({ view, requestedView, recovering }, { view: 1, requestedView: 2, recovering: true });
});

t.test('restore: a new-view is applied once, and needs all its view-changes', async (t) => {
  t.throws(() => restored(viewRecords(newView)), /holds the view-changes/);
  t.throws(() => restored(viewRecords(viewChanges[0]!, newView)), /holds the view-changes/);
  t.same(
    restored(viewRecords(...viewChanges, newView, newView)),
    restored(viewRecords(...viewChanges, newView)),
  );
});

t.test('restore: trimmed view-changes are written again, or their view is over', async (t) => {
  const [, ...rest] = viewChanges;
  const rewritten = viewRecords(...rest, newView, ...viewChanges, newView);
  t.same(restored(rewritten), restored(viewRecords(...viewChanges, newView)));
  const next = [0, 1, 2].map((from) => viewChange(from, 2));
  t.match(restored(viewRecords(...rest, newView, ...next, newViewOf(2, next))), { view: 2 });
});

t.test('restore: records at or below the checkpoint of the ledger are ignored', async (t) => {
  const certificate = { ...genesis, sequence: 8, height: 9 };
  const digest = '8 null';
  const proposal = proposalOf(digest);
  const old: CoreRecord[] = [
    { kind: 'pre-prepared', view: 0, proposal, digest },
    { kind: 'prepared', view: 0, sequence: 8, digest },
    { kind: 'stable', certificate },
  ];
  t.same(restored(old, certificate), restored([{ kind: 'stable', certificate }], certificate));
});
