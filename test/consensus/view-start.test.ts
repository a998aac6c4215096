/** The work that Byzantine replicas can cause by their view-changes and new-views. */
import t from 'tap';
import type { Entry, Message, ViewChange } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { computeViewStart } from '../../orderer/consensus/pbft/view-start.ts';
import { config, genesis, reportedFaults } from './fixtures.ts';

const viewChangeOf = (from: number, prePrepared: Entry[] = []): ViewChange => ({
  kind: 'view-change',
  view: 2,
  from,
  checkpoint: genesis,
  prepared: [],
  prePrepared,
  proof: '',
});

t.test('view start: many digests for one sequence take linear work', async (t) => {
  let reads = 0;
  const invented = Array.from({ length: 2_000 }, (_, index) => ({
    sequence: 1,
    view: 0,
    get digest() {
      reads++;
      return `${10_000 + index}`;
    },
  }));
  const viewChanges = [viewChangeOf(0), viewChangeOf(2, invented), viewChangeOf(3)];
  const start = computeViewStart({ ...config, fastPath: true }, viewChanges);
  t.strictSame(start?.choices, [{ sequence: 1, digest: '1/0' }], 'a null request');
  t.ok(reads < 10 * invented.length, `${reads} digests were read`);
});

t.test('view start: an invalid new-view is checked once in a tick', async (t) => {
  const replica = initialState(config, { certificate: genesis });
  const receive = (from: number, message: Message) =>
    reportedFaults(step(replica, { kind: 'message', from, message }));
  for (const from of [0, 2, 3]) receive(from, viewChangeOf(from));
  const viewChanges = [0, 2, 3].map((from) => ({ replica: from, digest: `${from}/2` }));
  const newView = { kind: 'new-view', view: 2, viewChanges, choices: [], proof: '' } as const;
  const invalid = { ...newView, choices: [{ sequence: 1, digest: 'invented' }] };
  t.strictSame([receive(2, invalid), receive(2, invalid)], [['bad-new-view'], []]);
  step(replica, { kind: 'tick', clock: 0, missedTicks: 0, connected: [true, true, true, true] });
  receive(3, newView);
  t.equal(replica.view, 2, 'the others may have got a valid one');
});
