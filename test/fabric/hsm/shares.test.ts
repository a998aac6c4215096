import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { Shares } from '../../../fabric/hsm/shares.ts';

t.test('shares: strangers get a bounded number of signatures in each second', async (t) => {
  const shares = new Shares();
  const counts = { handshake: 0, claim: 0, log: 0, refused: 0 };
  for (let second = 0; second < 3; second++) {
    if (second > 0) shares.countSecond();
    for (let round = 0; round < 500; round++) {
      for (const purpose of ['handshake', 'claim', 'log'] as const)
        void shares
          .run(purpose, async () => ++counts[purpose])
          .then((result) => result ?? counts.refused++);
      await setImmediate();
    }
  }
  const waiting = 64 + 20 + 20;
  t.strictSame(counts, { handshake: 120, claim: 60, log: 60, refused: 4_500 - 240 - waiting });
});

t.test('shares: requests that hang take no session from the order', async (t) => {
  const shares = new Shares();
  let started = 0;
  const hang = () => new Promise(() => started++);
  for (const purpose of ['handshake', 'request', 'log', 'claim'] as const)
    for (let count = 0; count < 50; count++) void shares.run(purpose, hang);
  t.equal(started, 8);
  t.equal(await shares.run('ordering', async () => 'signed'), 'signed');
});
