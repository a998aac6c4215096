/** When a primary renews its view, and when a backup follows it. */
import t from 'tap';
import { initialState } from '../../orderer/consensus/pbft/initial-state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import {
  countSuspicions,
  suspect,
  timeoutTicks,
  watchPrimary,
  watchViewChange,
} from '../../orderer/consensus/shared/suspicion.ts';
import { watchHigherViews } from '../../orderer/consensus/shared/view-sync.ts';
import { beginView, requestView } from '../../orderer/consensus/shared/views.ts';
import { batch, config, genesis } from './fixtures.ts';

const tick = {
  kind: 'tick',
  clock: 0,
  missedTicks: 0,
  connected: [true, true, true, true],
} as const;

function createReplica(self: number) {
  const state = initialState({ ...config, self }, { certificate: genesis });
  step(state, tick);
  return state;
}

t.test(
  'view sync: only the primary follows a replica in a higher view, with doubled delays',
  async (t) => {
    const renewals = [0, 1].map((self) => {
      const state = createReplica(self);
      state.peers[3]!.requestedView = 100;
      return Array.from({ length: 4000 }, (_, index) => [
        1 + index,
        watchHigherViews(state, 1),
      ]).filter(([, view]) => view !== undefined);
    });
    t.strictSame(renewals, [[500, 1500, 3500].map((ticks) => [ticks, 4]), []]);
  },
);

t.test('view sync: a backup follows a renewal, unless it suspects the primary', async (t) => {
  const viewAfter = (requestedView: number, isSuspecting = false) => {
    const state = createReplica(1);
    if (isSuspecting) suspect(state, 'no progress');
    state.peers[3]!.requestedView = 1;
    state.peers[0]!.requestedView = requestedView;
    return countSuspicions(state);
  };
  t.strictSame([viewAfter(4), viewAfter(4, true), viewAfter(8)], [4, 1, 1]);
});

t.test('view sync: a primary gains no time by a renewal', async (t) => {
  const state = createReplica(1);
  step(state, { kind: 'ready', reference: batch(2, 1) });
  for (let ticks = 0; ticks < 4; ticks++) step(state, tick);
  requestView(state, 4);
  for (let ticks = 0; ticks < 3; ticks++) step(state, tick);
  beginView(state, 4, 0);
  t.equal(timeoutTicks(state), config.viewTimeoutTicks);
  step(state, tick);
  t.match(state, { suspectedView: 4, suspicionCause: 'a batch is overdue' });
});

t.test('view sync: a renewal is given up when a batch is overdue', async (t) => {
  const state = createReplica(1);
  step(state, { kind: 'ready', reference: batch(2, 1) });
  for (let ticks = 0; ticks < 4; ticks++) step(state, tick);
  requestView(state, 4);
  for (const peer of state.peers) peer.requestedView = 4;
  const views = Array.from({ length: 4 }, () => watchPrimary(state, 1) ?? watchViewChange(state));
  t.strictSame(views, [undefined, undefined, undefined, 5]);
});

t.test('view sync: a primary that renews its view again and again is replaced', async (t) => {
  const state = createReplica(1);
  for (;;) {
    state.peers[0]!.requestedView = state.view + 4;
    const view = countSuspicions(state);
    if (view === undefined) break;
    requestView(state, view);
    beginView(state, view, 0);
  }
  t.match(state, { view: 4 * 64, suspectedView: 4 * 64 });
});
