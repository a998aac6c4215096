/** No replica leaves a view by its own timer, and the others come back for one that has left alone. */
import t from 'tap';
import { initialState } from '../../orderer/consensus/pbft/initial-state.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { countSuspicions, suspect } from '../../orderer/consensus/shared/primary-watch.ts';
import { requestView } from '../../orderer/consensus/shared/views.ts';
import { config, genesis } from './fixtures.ts';

function tick(state: Replica, count: number): void {
  for (let index = 0; index < count; index++)
    step(state, { kind: 'tick', clock: 0, missedTicks: 0, connected: [true, true, true, true] });
}

function createReplica(self: number): Replica {
  const state = initialState({ ...config, self }, { certificate: genesis });
  tick(state, 1);
  return state;
}

t.test(
  'view sync: a view that does not begin is left only when a quorum suspects it',
  async (t) => {
    const state = createReplica(2);
    requestView(state, 1);
    for (const peer of state.peers) peer.requestedView = 1;
    tick(state, 1000);
    t.match(state, {
      requestedView: 1,
      suspectedView: 1,
      suspicionCause: 'the view does not begin',
    });
    state.peers[3]!.suspectedView = 1;
    t.equal(countSuspicions(state), undefined);
    state.peers[0]!.suspectedView = 1;
    t.equal(countSuspicions(state), 2);
  },
);

t.test('view sync: only a replica that has suspected the view follows one that left', async (t) => {
  const suspectedViewAfter = (hasSuspected: boolean): number => {
    const state = createReplica(1);
    if (hasSuspected) suspect(state, 'no progress');
    tick(state, 1000);
    t.equal(state.suspectedView, -1, 'the suspicion is withdrawn');
    state.peers[3]!.requestedView = 1;
    tick(state, 1000);
    return state.suspectedView;
  };
  t.strictSame([suspectedViewAfter(true), suspectedViewAfter(false)], [0, -1]);
});

t.test('view sync: the word of the primary makes no backup leave the view', async (t) => {
  for (const requestedView of [1, config.n, 100]) {
    const state = createReplica(1);
    state.peers[0]!.requestedView = requestedView;
    t.equal(countSuspicions(state), undefined, `view ${requestedView}`);
  }
});

t.test('view sync: a view whose primary is unreachable gets a third of the timeout', async (t) => {
  const ticksUntilSuspected = (isPrimaryConnected: boolean): number => {
    const state = createReplica(2);
    requestView(state, 1);
    for (const peer of state.peers) peer.requestedView = 1;
    const connected = [true, isPrimaryConnected, true, true];
    let ticks = 0;
    for (; state.suspectedView < 1; ticks++)
      step(state, { kind: 'tick', clock: 0, missedTicks: 0, connected });
    return ticks;
  };
  t.equal(ticksUntilSuspected(false), Math.ceil(ticksUntilSuspected(true) / 3));
});
