/** The time of a proposal when one clock is wrong or Byzantine. */
import t from 'tap';
import type { Input } from '../../orderer/consensus/pbft/effect.ts';
import { initialState } from '../../orderer/consensus/pbft/initial-state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { beginView } from '../../orderer/consensus/shared/views.ts';
import { batch, config, genesis, initialStatus } from './fixtures.ts';

/** The time that the primary proposes, given its own clock and those of the others, ms. */
function proposedTime(own: number, others: readonly number[]): number | undefined {
  const replica = initialState({ ...config, self: 0 }, { certificate: genesis });
  const connected = [true, true, true, true];
  const statuses = others.map((clock, index): Input => {
    const message = { ...initialStatus, view: 0, requestedView: 0, clock };
    return { kind: 'message', from: index + 1, message };
  });
  const inputs: Input[] = [
    { kind: 'tick', clock: own, missedTicks: 0, connected },
    ...statuses,
    { kind: 'ready', reference: batch(0, 1) },
    { kind: 'tick', clock: own, missedTicks: 0, connected },
  ];
  const effects = inputs.flatMap((input) => step(replica, input));
  const message = effects
    .flatMap((effect) => (effect.kind === 'multicast' ? [effect.message] : []))
    .find(({ kind }) => kind === 'pre-prepare');
  return message?.kind === 'pre-prepare' ? message.proposal.time : undefined;
}

t.test(
  'pre-prepare: a primary with a wrong clock proposes the time of the others (T1)',
  async (t) => {
    t.equal(proposedTime(1_000, [600_000, 600_001, 600_002]), 600_000, 'behind');
    t.equal(proposedTime(900_000, [600_000, 600_001, 600_002]), 600_001, 'ahead');
  },
);

t.test('pre-prepare: a single Byzantine clock does not change the time (T1)', async (t) => {
  t.equal(proposedTime(600_000, [600_001, 9e12, 600_002]), 600_001);
  t.equal(proposedTime(600_000, [600_001, 0, 600_002]), 600_000);
  t.equal(proposedTime(600_000, [9e12]), 600_000, 'not even before the others have sent a status');
});

t.test('pre-prepare: a batch that was withdrawn meanwhile gets no vote', async (t) => {
  const replica = initialState(config, { certificate: genesis });
  const [first, second] = [batch(2, 1), batch(3, 1)];
  const proposal = {
    content: 'batches',
    sequence: 1,
    time: 0,
    references: [first, second],
  } as const;
  const tick: Input = {
    kind: 'tick',
    clock: 0,
    missedTicks: 0,
    connected: [true, true, true, true],
  };
  const isVoting = (...inputs: Input[]): boolean =>
    inputs
      .flatMap((input) => step(replica, input))
      .some((effect) => effect.kind === 'multicast' && effect.message.kind === 'prepare');
  t.notOk(
    isVoting(
      { kind: 'ready', reference: first },
      {
        kind: 'message',
        from: 0,
        message: { kind: 'pre-prepare', view: 0, proposal, digest: '1/0' },
      },
      { kind: 'withdrawn', reference: first, canTakeEffect: true },
      { kind: 'ready', reference: second },
      tick,
    ),
  );
  t.ok(isVoting({ kind: 'ready', reference: first }, tick));
});

t.test('pre-prepare: a withdrawal does not make missing batches count as voted for', async (t) => {
  const replica = initialState(config, { certificate: genesis });
  const references = [batch(2, 1), batch(3, 1)];
  const propose = (view: number, time: number): void => {
    const proposal = { content: 'batches', sequence: 2, time, references } as const;
    const message = { kind: 'pre-prepare', view, proposal, digest: `2/${time}` } as const;
    step(replica, { kind: 'message', from: 0, message });
  };
  propose(0, 0);
  beginView(replica, 4, 0);
  step(replica, { kind: 'withdrawn', reference: references[0]!, canTakeEffect: true });
  propose(4, 9e12);
  const effects = step(replica, {
    kind: 'tick',
    clock: 0,
    missedTicks: 0,
    connected: [true, true, true, true],
  });
  t.strictSame(
    effects.flatMap((effect) => (effect.kind === 'fetch' ? [effect.areKnownValid] : [])),
    [false],
  );
});
