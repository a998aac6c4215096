import { mock } from 'node:test';
import t from 'tap';
import { Ticker } from '../../orderer/runtime/ticker.ts';

t.test('ticker: the interval is short while the target is busy, and long otherwise', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  mock.method(performance, 'now', () => 0);
  mock.method(Date, 'now', () => 0);
  t.teardown(() => mock.reset());
  const target = { isBusy: false, ticks: 0, tick: () => target.ticks++ };
  const ticker = new Ticker(10, (error) => t.error(error));
  ticker.start(target);
  mock.timers.tick(240);
  t.equal(target.ticks, 0);
  mock.timers.tick(10);
  t.equal(target.ticks, 1);

  target.isBusy = true;
  ticker.onTurnEnd();
  mock.timers.tick(10);
  t.equal(target.ticks, 2, 'without waiting for the long interval');
  for (let turn = 0; turn < 9; turn++) {
    mock.timers.tick(5);
    ticker.onTurnEnd();
  }
  t.equal(target.ticks, 6, 'turns do not delay ticks');

  target.isBusy = false;
  mock.timers.tick(10);
  t.equal(target.ticks, 7);
  mock.timers.tick(100);
  t.equal(target.ticks, 7);
  ticker.stop();
  mock.timers.tick(1000);
  t.equal(target.ticks, 7);
});

t.test('ticker: a late tick reports how many ticks were missed', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  let now = 0;
  mock.method(performance, 'now', () => now);
  mock.method(Date, 'now', () => 0);
  t.teardown(() => mock.reset());
  const seen: number[] = [];
  const ticker = new Ticker(10, (error) => t.error(error));
  ticker.start({ isBusy: true, tick: (missedTicks) => seen.push(missedTicks) });
  for (const ms of [10, 19, 45]) {
    now += ms;
    mock.timers.tick(10);
  }
  ticker.stop();
  t.same(seen, [0, 0, 3]);
});

t.test(
  'ticker: ticks are due when the wall clock reaches a multiple of the interval',
  async (t) => {
    mock.timers.enable({ apis: ['setTimeout', 'Date'], now: 1_004 });
    t.teardown(() => mock.reset());
    const times: number[] = [];
    const ticker = new Ticker(10, (error) => t.error(error));
    ticker.start({ isBusy: true, tick: () => times.push(Date.now()) });
    for (let ms = 0; ms < 30; ms++) mock.timers.tick(1);
    ticker.stop();
    t.same(times, [1_010, 1_020, 1_030]);
  },
);
