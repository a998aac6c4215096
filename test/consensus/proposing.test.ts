/** When a primary proposes before its pace interval is over. No tick passes in these tests. */
import t from 'tap';
import type { Input } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { batch, config, genesis } from './fixtures.ts';

/** A primary whose lists have `count` envelopes. It has proposed one, and two more have arrived meanwhile. */
function startPrimary(count: number) {
  const settings = { self: 0, paceTicks: 3, blockEnvelopesMax: 5000, isGathering: true };
  const state = initialState({ ...config, ...settings }, { certificate: genesis });
  let number = 0;
  const input = (each: Input) => step(state, each);
  const addList = () =>
    input({ kind: 'ready', reference: { ...batch(0, ++number), count }, isConfig: false });
  const decide = (sequence: number): void => {
    for (const kind of ['prepare', 'commit'] as const)
      for (const from of [1, 2, 3]) {
        const message = { kind, view: 0, sequence, digest: `${sequence}/0` };
        input({ kind: 'message', from, message });
      }
  };
  for (let list = 0; list < 3; list++) addList();
  return { state, input, addList, decide };
}

for (const count of [1, 400]) {
  t.test(`proposing: waits only for the clients of the last decision, ${count} each`, async (t) => {
    const { state, addList, decide } = startPrimary(count);
    t.equal(state.proposed, 1, 'a sequence is in flight');
    decide(1);
    t.match(state, { decided: 1, proposed: 1 }, 'its client is not back');
    addList();
    t.equal(state.proposed, 2);
  });
}

t.test(
  'proposing: large lists wait no longer than small ones for a client that stays away',
  async (t) => {
    const { state, input, decide } = startPrimary(1000);
    decide(1);
    const { proposed } = state;
    input({ kind: 'proposal-due' });
    t.strictSame([proposed, state.proposed], [1, 2]);
  },
);
