/** A restarted replica compares its journal with the votes that the others received from it. */

import t from 'tap';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { initialState, restore } from '../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import type { LastReceived, Status } from '../../orderer/consensus/shared/message.ts';
import { isNonVoting } from '../../orderer/consensus/shared/rollback-check.ts';
import { isVoter } from '../../orderer/reconfiguration/observer-mode.ts';
import { config, genesis, initialStatus } from './fixtures.ts';

const nothing = { view: 0, sequence: 0 };

/** Replica 6 of 7 after a start without records; f = 2. */
function restartedReplica(): Replica {
  return restore({ ...config, ...byzantineFaultModel(7), self: 6 }, [], { certificate: genesis });
}

function receiveStatus(state: Replica, from: number, lastReceived: LastReceived): void {
  const message: Status = {
    ...initialStatus,
    view: 0,
    requestedView: 0,
    lastReceived: Array.from({ length: 7 }, (_, replica) =>
      replica === 6 ? lastReceived : nothing,
    ),
  };
  step(state, { kind: 'message', from, message });
}

t.test('rollback check: no votes until a quorum has answered, itself included (D19)', async (t) => {
  const state = restartedReplica();
  for (const from of [0, 1, 2, 2, 2]) receiveStatus(state, from, nothing);
  t.ok(isNonVoting(state), 'three of the four it needs');
  receiveStatus(state, 3, nothing);
  t.notOk(isNonVoting(state));
});

t.test('rollback check: f+1 reports of later votes prove a rollback, f do not (D19)', async (t) => {
  const newer = [
    { view: 0, sequence: 5 },
    { view: 3, sequence: 0 },
  ];
  for (const lastReceived of newer) {
    for (const informedPeers of [2, 3]) {
      const state = restartedReplica();
      for (let from = 0; from < 4; from++)
        receiveStatus(state, from, from < informedPeers ? lastReceived : nothing);
      t.equal(
        state.recovering,
        informedPeers === 3,
        `${informedPeers} replicas report ${JSON.stringify(lastReceived)}`,
      );
      t.equal(isNonVoting(state), informedPeers === 3);
    }
  }
});

t.test(
  'rollback check: two starting replicas do not answer each other forever (D19)',
  async (t) => {
    const state = restartedReplica();
    const message: Status = {
      ...initialStatus,
      view: 0,
      requestedView: 0,
      isAwaitingPeerHistory: true,
    };
    const effects = step(state, { kind: 'message', from: 0, message });
    t.ok(state.isAwaitingPeerHistory);
    t.match(
      effects.filter(({ kind }) => kind === 'send'),
      [{ to: 0, message: { kind: 'status', isAwaitingPeerHistory: false } }],
    );
  },
);

t.test('rollback check: no votes until the chains of the others were read', async (t) => {
  for (const isOldCopy of [false, true]) {
    const start = { certificate: genesis, isCheckingChains: true };
    const state = restore({ ...config, ...byzantineFaultModel(7), self: 6 }, [], start);
    for (let from = 0; from < 6; from++) receiveStatus(state, from, nothing);
    t.ok(isNonVoting(state), 'all others have answered, and may be old copies, too');
    const effects = step(state, { kind: 'chains-checked', isOldCopy });
    t.equal(state.recovering, isOldCopy);
    t.equal(isNonVoting(state), isOldCopy);
    const record = { kind: 'persist', record: { kind: 'recovering' } };
    t.match(effects, isOldCopy ? [record] : []);
  }
});

t.test('rollback check: a decision without an own vote is journalled first', async (t) => {
  const state = initialState(
    { ...config, ...byzantineFaultModel(7), self: 6 },
    { certificate: genesis },
  );
  const proposal = { sequence: 1, time: 0, content: 'batches', references: [] } as const;
  const digest = config.digests.proposal(proposal);
  const effects = [0, 1, 2].flatMap((from) =>
    step(state, { kind: 'message', from, message: { kind: 'decided', sequence: 1, digest } }),
  );
  const message = { kind: 'proposal-response', proposal, digest } as const;
  effects.push(...step(state, { kind: 'message', from: 0, message }));
  const own = effects.filter(({ kind }) => kind === 'persist' || kind === 'decide');
  t.match(own, [{ record: { kind: 'learned', sequence: 1 } }, { kind: 'decide', sequence: 1 }]);
});

t.test('abstain: a replica stops voting, journals that once, and reports no fault', async (t) => {
  const state = initialState(config, { certificate: genesis });
  const persisted = { kind: 'persist', record: { kind: 'recovering' } };
  const abstain = () => step(state, { kind: 'abstain' }).filter(({ kind }) => kind !== 'multicast');
  t.strictSame(abstain(), [persisted]);
  t.ok(isNonVoting(state));
  t.strictSame(abstain(), []);
});

t.test('status: the others learn at once that a replica stops or resumes voting', async (t) => {
  const state = initialState(config, { certificate: genesis });
  const sentAfter = (input: Parameters<typeof step>[1]) =>
    step(state, input).flatMap((effect) =>
      effect.kind === 'multicast' && effect.message.kind === 'status'
        ? [isVoter(effect.message)]
        : [],
    );
  const tick = { kind: 'tick', clock: 1, missedTicks: 0, connected: [] } as const;
  step(state, tick);
  t.strictSame(sentAfter(tick), []);
  t.strictSame(sentAfter({ ...tick, lacksCounter: true }), [false]);
  t.strictSame(sentAfter(tick), [true]);
  t.strictSame(sentAfter({ kind: 'abstain' }), [false]);
});
