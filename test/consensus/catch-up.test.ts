import t from 'tap';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { config } from './fixtures.ts';

const certificateAt = (sequence: number) => ({
  sequence,
  height: sequence + 1,
  tip: `tip ${sequence}`,
  state: `state ${sequence}`,
  signatures: [1, 2, 3].map((replica) => ({ replica, proof: 'good' })),
});

t.test('catch-up: a state transfer ends only at its newest target', async (t) => {
  const replica = initialState(config, { certificate: certificateAt(0) });
  for (const sequence of [8, 16]) {
    const certificate = certificateAt(sequence);
    const message = { kind: 'stable-checkpoint', certificate } as const;
    step(replica, { kind: 'message', from: 1, message });
    const effects = step(replica, {
      kind: 'tick',
      clock: 0,
      missedTicks: 0,
      connected: [true, true, true, true],
    });
    t.match(
      effects.filter(({ kind }) => kind === 'catch-up'),
      [{ certificate: { sequence } }],
    );
  }
  step(replica, { kind: 'caught-up', certificate: certificateAt(8), obsolete: [] });
  t.equal(replica.transferTarget, 16, 'the transfer is still running');
  step(replica, { kind: 'caught-up', certificate: certificateAt(16), obsolete: [] });
  t.equal(replica.transferTarget, 0);
  t.equal(replica.assembled, 16);
});
