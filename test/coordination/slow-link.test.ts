/** A gateway whose link to correct orderers is slow. All timers run 100 times as fast. */
import { once } from 'node:events';
import t from 'tap';
import { growingTimeout } from '../../base/signals.ts';
import { ChainReader } from '../../coordination/chain/current-chain.ts';
import { Follower } from '../../coordination/chain/follower.ts';
import type { OrdererConnection } from '../../coordination/chain/orderer-selector.ts';
import { MemoryChain } from './memory-chain.ts';

const setRealTimeout = setTimeout;
let lastTimerMs = 0;
t.intercept(globalThis, 'setTimeout', {
  value: (onTime: () => void, ms = 0) => {
    lastTimerMs = ms;
    return setRealTimeout(onTime, ms / 100);
  },
});

t.test('slow link: a read that has timed out gets more time when it is repeated', async (t) => {
  const chain = new MemoryChain();
  chain.extend(1);
  const orderer = { ...chain.connect() };
  const reader = new ChainReader({ credentials: chain.credentials, orderers: [orderer] });
  const [first, second] = [await reader.open(), await reader.open()];
  orderer.blocks = () => new Promise(() => {});
  await t.rejects(
    first.read(1, 1, ({ head }) => head.height),
    /not responded in time/,
  );
  orderer.blocks = (from) =>
    new Promise((resolve) => setTimeout(() => resolve(chain.blocks.slice(from)), 10_200));
  t.same(await second.read(1, 1, ({ head }) => head.height), [2]);
});

t.test('slow link: a follower gets a block that takes longer than a write may', async (t) => {
  const chain = new MemoryChain();
  chain.extend(1);
  let attempts = 0;
  let finish = (_hasBlock: boolean): void => {};
  const orderers = [1, 2, 3].map(
    (): OrdererConnection => ({
      ...chain.connect(),
      follow(from, { onBlock }) {
        if (++attempts === 20) finish(false);
        const timer = setTimeout(() => onBlock(chain.blocks[from]!), 20_000);
        return () => clearTimeout(timer);
      },
    }),
  );
  const follower = await Follower.open({ credentials: chain.credentials, orderers, log() {} });
  t.teardown(() => follower.close());
  follower.start({ onEvent() {}, onConfirmed() {}, onBlockEnd: () => finish(true) });
  t.ok(await new Promise((resolve) => (finish = resolve)));
});

t.test('slow link: the growth of a timeout has a bound and an end', async (t) => {
  const withGrowingTimeout = growingTimeout(1);
  const timeOut = async () => {
    const ended = withGrowingTimeout(new AbortController().signal, (signal) =>
      once(signal, 'abort'),
    );
    const timeoutMs = lastTimerMs;
    await ended;
    return timeoutMs;
  };
  for (const expected of [1, 2, 4, 8, 16, 32, 64, 64]) t.equal(await timeOut(), expected);
  const laterMs = performance.now() + 3_600_000;
  t.capture(performance, 'now', () => laterMs);
  t.equal(await timeOut(), 1);
});
