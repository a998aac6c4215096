import t from 'tap';
import { Scheduler } from '../../client/light/scheduler.ts';

t.test('scheduler: a question without an end asks for no longer timer than Node has', async (t) => {
  const delays: number[] = [];
  const scheduler = new Scheduler<number>({
    // At this time, adding the longest delay and subtracting the time again rounds up.
    now: () => 1.3,
    after(ms) {
      delays.push(ms);
      return () => {};
    },
    nonce: () => '',
  });
  await scheduler.ask({ sources: [1], attempt: async () => true, retryMs: () => Infinity });
  t.equal(Math.max(...delays), 2 ** 31 - 1);
});
