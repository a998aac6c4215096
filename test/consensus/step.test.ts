/** Malformed or conflicting messages, and states that a correct replica never reaches. */
import t from 'tap';
import type { Message } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { batch, config, genesis, reportedFaults } from './fixtures.ts';

const backup = () => initialState(config, { certificate: genesis });

t.test('pre-prepare: reported if not from the primary, empty or too large', async (t) => {
  const state = backup();
  const prePrepareFrom = (from: number, references = [batch(0, 1)]): string[] => {
    const proposal = { content: 'batches', sequence: 1, time: 0, references } as const;
    const message = { kind: 'pre-prepare', view: 0, proposal, digest: 'a' } as const;
    return reportedFaults(step(state, { kind: 'message', from, message }));
  };
  t.strictSame(prePrepareFrom(2), ['bad-pre-prepare']);
  t.strictSame(prePrepareFrom(0, []), ['bad-pre-prepare'], 'no references, and not a null request');
  t.strictSame(
    prePrepareFrom(
      0,
      Array.from({ length: 5 }, (_, i) => batch(0, i)),
    ),
    ['bad-pre-prepare'],
  );
  t.strictSame(prePrepareFrom(0), []);
});

t.test(
  'checkpoint: a replica whose chain differs from a quorum reports that and stops',
  async (t) => {
    const state = backup();
    const receiveDecided = (sequence: number): void => {
      for (const from of [0, 2]) {
        const message: Message = { kind: 'decided', sequence, digest: `${sequence}/0` };
        step(state, { kind: 'message', from, message });
      }
    };
    for (let sequence = 1; sequence <= 4; sequence++) {
      receiveDecided(sequence);
      const result = { height: 1, tip: 'ours', state: 'ours', effective: [], obsolete: [] };
      step(state, { kind: 'assembled', sequence, ...result });
    }
    step(state, { kind: 'certified', sequence: 4 });
    const signatures = [0, 2, 3].map((replica) => ({ replica, proof: '' }));
    const certificate = { sequence: 4, height: 1, tip: 'theirs', state: 'theirs', signatures };
    const message = { kind: 'stable-checkpoint', certificate } as const;
    t.strictSame(reportedFaults(step(state, { kind: 'message', from: 0, message })), ['diverged']);
    t.equal(state.lowWatermark, 0);
  },
);

t.test('checkpoint: equal chains with different states make no certificate (R31)', async (t) => {
  const replica = backup();
  const receiveCheckpoint = (from: number, state: string): void => {
    const point = { sequence: 4, height: 2, tip: 'one', state, proof: '' } as const;
    step(replica, { kind: 'message', from, message: { kind: 'checkpoint', ...point } });
  };
  for (const [from, state] of [
    [0, 'this'],
    [2, 'this'],
    [3, 'that'],
  ] as const)
    receiveCheckpoint(from, state);
  t.equal(replica.newestCheckpoint.sequence, 0);
  receiveCheckpoint(1, 'this');
  t.equal(replica.newestCheckpoint.sequence, 4);
});

t.test('batch pool: the number of waiting batches per origin is limited', async (t) => {
  const state = backup();
  for (let number = 1000; number > 0; number--)
    step(state, { kind: 'ready', reference: batch(3, number) });
  step(state, { kind: 'ready', reference: batch(2, 1) });
  const [, , one, many] = state.pool.waitingByOrigin;
  t.equal(one?.length, 1);
  t.equal(many?.length, 4 * config.window);
  t.equal(many?.[0]?.reference.number, 1, 'the lowest are kept');
});

t.test('step: throws on unknown inputs and violated invariants', async (t) => {
  const unknown = { kind: 'unknown' } as never;
  t.throws(() => step(backup(), unknown), /unknown kind/);
  t.throws(() => step(backup(), { kind: 'message', from: 0, message: unknown }), /unknown kind/);
  const broken = backup();
  broken.lowWatermark = 4;
  t.throws(() => step(broken, { kind: 'certified', sequence: 0 }), /broken invariant/);
});

t.test('prepare: no vote for a forged reference beside the true one of its batch', async (t) => {
  const state = backup();
  const reference = batch(0, 1);
  const references = [{ ...reference, number: 2 }, reference];
  const proposal = { content: 'batches', sequence: 1, time: 0, references } as const;
  const message = { kind: 'pre-prepare', view: 0, proposal, digest: 'a' } as const;
  step(state, { kind: 'message', from: 0, message });
  t.strictSame(step(state, { kind: 'ready', reference }), []);
});
