/** View timeouts, and the causes of a suspicion. */
import t from 'tap';
import type { Input, Message } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { getOrCreateSlot } from '../../orderer/consensus/pbft/slot.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { startViewChange } from '../../orderer/consensus/pbft/view-change.ts';
import { dropBatches } from '../../orderer/consensus/shared/batch-pool.ts';
import { slowTicksMax, timeoutTicks } from '../../orderer/consensus/shared/primary-watch.ts';
import { isIdle } from '../../orderer/consensus/shared/progress.ts';
import { batch, config, genesis } from './fixtures.ts';

const backup = (): Replica => initialState(config, { certificate: genesis });

function tick(state: Replica, count: number, missedTicks = 0): void {
  const input: Input = { kind: 'tick', clock: 0, missedTicks, connected: [true, true, true, true] };
  for (let i = 0; i < count; i++) step(state, input);
}

t.test(
  'view timeout: doubles with each view left, halves without suspicion (R27 M43)',
  async (t) => {
    const state = backup();
    t.equal(timeoutTicks(state), 10);
    for (let view = 1; view <= 9; view++) startViewChange(state, view, []);
    t.equal(timeoutTicks(state), 640, 'at most six doublings');
    state.requestedView = state.view;
    state.peers[config.self]!.requestedView = state.view;
    tick(state, 64_000);
    t.equal(timeoutTicks(state), 320);
    tick(state, 64_000);
    t.equal(timeoutTicks(state), 10);
  },
);

t.test('view timeout: a view that lacked its primary does not double it', async (t) => {
  const state = backup();
  tick(state, 1);
  const [down, silent] = [config.self + 1, config.self + 2];
  state.peers[down % config.n]!.connected = false;
  const timeouts = [down, silent, silent + 1].map((view) => {
    startViewChange(state, view, []);
    return timeoutTicks(state);
  });
  t.strictSame(timeouts, [20, 20, 40]);
});

t.test('view timeout: halves with every eighth sequence that takes effect (R27 M43)', async (t) => {
  for (const [takesEffect, ticks] of [
    [true, 40],
    [false, 80],
  ] as const) {
    const state = backup();
    for (let view = 1; view <= 3; view++) startViewChange(state, view, []);
    state.accepted = 8;
    state.decided = 8;
    for (let sequence = 1; sequence <= 8; sequence++) {
      t.equal(timeoutTicks(state), 80);
      getOrCreateSlot(state, sequence);
      const effective = takesEffect ? [batch(0, sequence)] : [];
      const point = { height: 1, tip: '', state: '' };
      step(state, { kind: 'assembled', sequence, ...point, effective, obsolete: [] });
    }
    t.equal(timeoutTicks(state), ticks);
  }
});

t.test(
  'view timeout: follows the echo of a quorum and the disk, and falls with time',
  async (t) => {
    const state = backup();
    const measure = (delays: { roundTicks?: number; diskTicks?: number }): number => {
      step(state, { kind: 'tick', clock: 0, missedTicks: 0, connected: [], ...delays });
      return timeoutTicks(state);
    };
    t.equal(measure({ roundTicks: 1 }), 10);
    t.equal(measure({ roundTicks: 5 }), 30);
    t.equal(measure({}), 29);
    t.equal(measure({ diskTicks: 5 }), 40);
    t.equal(measure({ roundTicks: 5000 }), 640, 'an echo counts no more than all doublings');
  },
);

t.test('view timeout: a primary cannot lengthen it by a late COMMIT', async (t) => {
  const state = backup();
  const reference = batch(0, 1);
  const proposal = { content: 'batches', sequence: 1, time: 0, references: [reference] } as const;
  const vote = { view: 0, sequence: 1, digest: config.digests.proposal(proposal) };
  step(state, { kind: 'ready', reference });
  const message = { kind: 'pre-prepare', view: 0, proposal, digest: vote.digest } as const;
  step(state, { kind: 'message', from: 0, message });
  for (const from of [0, 2])
    step(state, { kind: 'message', from, message: { kind: 'prepare', ...vote } });
  tick(state, 7);
  for (const from of [0, 2])
    step(state, { kind: 'message', from, message: { kind: 'commit', ...vote } });
  t.equal(state.decided, 1);
  t.equal(timeoutTicks(state), 10);
});

t.test(
  'suspicion: a primary that delays the payload of a full pipeline is suspected',
  async (t) => {
    const state = backup();
    const receive = (from: number, message: Message): void => {
      step(state, { kind: 'message', from, message });
    };
    const proposalOf = (sequence: number) =>
      ({ content: 'batches', sequence, time: 0, references: [batch(0, sequence)] }) as const;
    const propose = (sequence: number): void => {
      const proposal = proposalOf(sequence);
      const digest = config.digests.proposal(proposal);
      receive(0, { kind: 'pre-prepare', view: 0, proposal, digest });
    };
    step(state, { kind: 'ready', reference: batch(2, 1) });
    for (let sequence = 1; sequence <= config.depth; sequence++) propose(sequence);
    for (let sequence = 1; sequence <= 4; sequence++) {
      tick(state, 8);
      step(state, { kind: 'ready', reference: batch(0, sequence) });
      const vote = { view: 0, sequence, digest: config.digests.proposal(proposalOf(sequence)) };
      for (const from of [0, 2]) receive(from, { kind: 'prepare', ...vote });
      for (const from of [0, 2]) receive(from, { kind: 'commit', ...vote });
      t.equal(state.decided, sequence);
      propose(sequence + config.depth);
    }
    t.equal(state.suspectedView, 0);
  },
);

t.test('suspicion: outlasts its cause, which operators are shown for a while', async (t) => {
  const state = backup();
  const reference = { origin: 2, incarnation: 1, number: 1, digest: 'a', count: 1, bytes: 1 };
  step(state, { kind: 'ready', reference });
  tick(state, 10);
  t.equal(state.suspectedView, 0);
  dropBatches(state, [reference]);
  tick(state, 78);
  t.ok(state.suspicionCause);
  tick(state, 1);
  t.equal(state.suspicionCause, undefined);
  t.equal(state.suspectedView, 0);
  t.ok(isIdle(state));
});

t.test('suspicion: missed ticks count only for the age of a cause', async (t) => {
  const state = backup();
  const reference = batch(2, 1);
  step(state, { kind: 'ready', reference });
  tick(state, 7, 9);
  t.equal(state.suspectedView, -1);
  tick(state, 1, 9);
  t.equal(state.suspectedView, 0);
  dropBatches(state, [reference]);
  tick(state, 8, 9);
  t.equal(state.suspicionCause, undefined);
});

t.test(
  'suspicion: a primary that neglects batches counts as slow and is not suspected',
  async (t) => {
    const state = backup();
    const reference = { origin: 2, incarnation: 1, number: 1, digest: 'a', count: 1, bytes: 1 };
    step(state, { kind: 'ready', reference });
    state.timers.doublings = 6;
    tick(state, slowTicksMax + 3);
    t.equal(state.timers.slowPrimary, slowTicksMax);
    t.equal(state.suspectedView, -1);
  },
);

t.test('view change: a view is not suspected before a quorum requests it (M70)', async (t) => {
  const state = backup();
  startViewChange(state, 1, []);
  tick(state, 1000);
  t.match(state, { requestedView: 1, suspectedView: -1 });
  for (const peer of state.peers) peer.requestedView = 1;
  tick(state, 1000);
  t.equal(state.suspectedView, 1);
});

t.test(
  'suspicion: an idle replica suspects a lost primary only with an idle timeout',
  async (t) => {
    const run = (idleTimeoutTicks: number | undefined, connected: boolean[], ticks: number) => {
      const state = initialState({ ...config, idleTimeoutTicks }, { certificate: genesis });
      tick(state, 1);
      for (let i = 0; i < ticks; i++)
        step(state, { kind: 'tick', clock: 0, missedTicks: 0, connected });
      return state;
    };
    const withoutPrimary = [false, true, true, true];
    t.equal(run(undefined, withoutPrimary, 1_000).suspectedView, -1);
    const waiting = run(20, withoutPrimary, 20);
    t.equal(waiting.suspectedView, -1);
    t.notOk(isIdle(waiting), 'the timer needs ticks');
    tick(waiting, 1);
    t.ok(isIdle(waiting), 'the primary is back');
    t.match(run(20, withoutPrimary, 21), { suspectedView: 0, suspicionCause: 'disconnected' });
    t.equal(run(20, [false, true, true, false], 1_000).suspectedView, -1, 'no quorum');
  },
);
