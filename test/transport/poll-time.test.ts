/** For how long a channel polls, with and without the setting. */
import t from 'tap';
import { choosePollUs } from '../../orderer/transport/poll-time.ts';

const inEachModel = (conditions: { durability: string; cores: number; pollUs?: number }) =>
  (['crash', 'byzantine', 'hybrid'] as const).map((faultModel) =>
    choosePollUs({ ...conditions, faultModel }),
  );

t.test('polling: by default only where the next message follows soon', async (t) => {
  t.strictSame(inEachModel({ durability: 'sync', cores: 2 }), [300, 0, 0]);
  t.strictSame(inEachModel({ durability: 'memory', cores: 2 }), [300, 300, 0]);
  t.strictSame(inEachModel({ durability: 'memory', cores: 1 }), [0, 0, 0]);
});

t.test('polling: the setting holds in each fault model, also if it is 0', async (t) => {
  t.strictSame(inEachModel({ durability: 'memory', cores: 2, pollUs: 0 }), [0, 0, 0]);
  t.strictSame(inEachModel({ durability: 'sync', cores: 1, pollUs: 50 }), [50, 50, 50]);
});
