/** No replica leaves a view by its own timer, none is left alone in a higher one, and no claim stops a timer. */
import t from 'tap';
import { initialState, restore, retainedRecords } from '../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import type { Status } from '../../orderer/consensus/shared/message.ts';
import { suspect, synchronize } from '../../orderer/consensus/shared/synchronizer.ts';
import { requestView } from '../../orderer/consensus/shared/views.ts';
import { config, genesis, initialStatus } from './fixtures.ts';

function tick(state: Replica, count: number): void {
  for (let index = 0; index < count; index++)
    step(state, { kind: 'tick', clock: 0, missedTicks: 0, connected: [true, true, true, true] });
}

const viewToRequest = (state: Replica) => synchronize(state, { push() {} });

function createReplica(self: number): Replica {
  const state = initialState({ ...config, self, strictBlocks: true }, { certificate: genesis });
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
      suspicionCause: /not begin/,
    });
    state.peers[3]!.suspectedView = 1;
    t.equal(viewToRequest(state), undefined);
    state.peers[0]!.suspectedView = 1;
    t.equal(viewToRequest(state), 2);
  },
);

function receiveStatus(state: Replica, from: number, claims: Partial<Status>) {
  const message = { ...initialStatus, view: 0, requestedView: 0, ...claims };
  return step(state, { kind: 'message', from, message });
}

t.test('view sync: no status stops the timer of a view that does not begin', async (t) => {
  const state = createReplica(2);
  for (const from of [0, 1, 3]) receiveStatus(state, from, { view: 1, requestedView: 1 });
  tick(state, 1000);
  t.match(state, { view: 0, requestedView: 1, suspectedView: 1 });
});

t.test('view sync: f+1 suspicions are relayed, up to the lowest of their views', async (t) => {
  const state = createReplica(1);
  receiveStatus(state, 3, { requestedView: 90, suspectedView: 100 });
  t.match(state, { requestedView: 0, suspectedView: -1 }, 'one replica moves no other');
  receiveStatus(state, 2, { suspectedView: 5 });
  t.match(state, { requestedView: 6, suspectedView: 5 });
});

t.test('view sync: a later status takes no suspicion back', async (t) => {
  const state = createReplica(1);
  receiveStatus(state, 3, { suspectedView: 0 });
  receiveStatus(state, 3, { suspectedView: -1 });
  receiveStatus(state, 2, { suspectedView: 0 });
  t.equal(state.requestedView, 1);
});

t.test('view sync: a suspicion is durable before it is told, and outlasts a restart', async (t) => {
  const state = createReplica(1);
  const record = { kind: 'suspicion', view: 0 } as const;
  t.match(receiveStatus(state, 0, { suspectedView: 0 }), [
    { kind: 'persist', record },
    { kind: 'multicast', message: { kind: 'status', suspectedView: 0 } },
  ]);
  t.strictSame(retainedRecords(state), [record], 'it outlasts a trim of the journal, too');
  t.equal(restore(state.config, [record], { certificate: genesis }).suspectedView, 0);
});

t.test('view sync: a journal that version 0.3 may read gets no suspicion', async (t) => {
  const effects: unknown[] = [];
  suspect(initialState(config, { certificate: genesis }), 0, 'no progress', effects);
  t.strictSame(effects, []);
});

t.test('view sync: a primary cannot give up a view before a quorum requests it', async (t) => {
  const state = createReplica(2);
  requestView(state, 1);
  receiveStatus(state, 1, { requestedView: 1, suspectedView: 1 });
  t.equal(state.suspectedView, -1);
  receiveStatus(state, 3, { requestedView: 1 });
  t.match(state, { suspectedView: 1, suspicionCause: /given up/ });
});

t.test('new-view: a false one displaces no valid one that another replica forwards', async (t) => {
  const state = createReplica(2);
  const [primary, forwarder] = [1, 3];
  const senders = [0, 1, 3];
  const receiveNewView = (from: number, view: number) => {
    const viewChanges = senders.map((replica) => ({ replica, digest: `${replica}/${view}` }));
    const message = { kind: 'new-view', view, viewChanges, choices: [], proof: '' } as const;
    step(state, { kind: 'message', from, message });
  };
  const askedInNextTick = () =>
    step(state, { kind: 'tick', clock: 0, missedTicks: 0, connected: [] }).flatMap((effect) =>
      effect.kind === 'send' && effect.message.kind === 'view-change-request' ? effect.to : [],
    );
  receiveNewView(primary, 5);
  receiveNewView(forwarder, 1);
  t.strictSame(
    askedInNextTick(),
    senders.map(() => primary),
  );
  receiveNewView(primary, 9);
  t.strictSame(
    askedInNextTick(),
    senders.map(() => forwarder),
    'each sender has its turn',
  );
  t.strictSame(askedInNextTick(), []);
  const content = { view: 1, checkpoint: genesis, prepared: [], prePrepared: [], proof: '' };
  for (const from of senders)
    step(state, {
      kind: 'message',
      from: forwarder,
      message: { kind: 'view-change', from, ...content },
    });
  t.equal(state.view, 1);
});

t.test('view sync: the word of the primary makes no backup leave the view', async (t) => {
  for (const requestedView of [1, config.n, 100]) {
    const state = createReplica(1);
    state.peers[0]!.requestedView = requestedView;
    t.equal(viewToRequest(state), undefined, `view ${requestedView}`);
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
