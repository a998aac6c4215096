/** Commands wait for a start as long as it makes progress. The clock is that of the test. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { adviseWithout } from '../../cli/fabric/orderers.ts';
import { watchStarts } from '../../cli/network/health.ts';
import { fetchChannelState } from '../../cli/network/orderers.ts';
import { waitForChannels } from '../../cli/restart/survivors.ts';
import {
  findLoadingTask,
  readyTimeoutMs,
  StartProgress,
  waitForState,
  watchState,
} from '../../cli/supervisor/orderer-state.ts';
import type { SupervisedNetwork } from '../../cli/supervisor/supervisor.ts';
import { waitOut } from '../../cli/terminal/progress.ts';

function takeClock(t: Test) {
  const clock = { nowMs: 0, printed: t.capture(console, 'error').args };
  t.capture(performance, 'now', () => clock.nowMs);
  return clock;
}

const indexing = (done: number) =>
  ({ state: 'not ready', why: 'opening', tasks: [{ task: 'indexing', done, total: 9 }] }) as const;

t.test('supervisor: waits as long as a start comes further, and shows it', async (t) => {
  const clock = takeClock(t);
  const isReached = watchState(1, { timeoutMs: 60_000 });
  const pollAfter = (ms: number, done: number): boolean => {
    clock.nowMs += ms;
    return isReached(indexing(done));
  };
  for (const done of [1, 2, 3]) t.notOk(pollAfter(50_000, done));
  t.match(clock.printed().at(-1), [/^Orderer 1 .*indexing: 3 of 9$/]);
  t.notOk(pollAfter(30_000, 1), 'the channel has failed, and begins again');
  t.match(clock.printed().join('\n'), /^Orderer 1 .*not ready.*: opening\.$/);
  t.throws(() => pollAfter(30_000, 2), /not ready .* 60 s/);
});

t.test('supervisor: an orderer that lacks a quorum waits while the others start', async (t) => {
  const clock = takeClock(t);
  const starts = new StartProgress();
  const [first, second] = [watchState(1, {}, starts), watchState(2, {}, starts)];
  for (const done of [1, 2, 3, 4]) {
    clock.nowMs += 50_000;
    second(indexing(done));
    t.notOk(first({ state: 'not ready', why: 'no connection to 2', height: 7 }));
  }
});

t.test('supervisor: the CPU time of a process counts until it can report', async (t) => {
  const child = spawn('cat');
  t.teardown(() => child.kill());
  t.match(findLoadingTask(child.pid), [{ task: 'loading its program', done: Number }]);
  t.strictSame(findLoadingTask(undefined), []);
});

/** An orderer whose channel "trade" opens in `steps` of 50 s, or stays at the last if it `hangs`. */
async function serveStart(t: Test, steps: number, hangs = false) {
  const clock = takeClock(t);
  let done = 0;
  const server = createServer((request, response) => {
    const isOpen = done === steps && !hangs;
    response.setHeader('content-type', 'application/json');
    if (request.url === '/v1/channels') {
      const channel = { name: 'trade', status: isOpen ? 'active' : 'inactive', notReady: [] };
      return void response.end(JSON.stringify({ channels: [channel] }));
    }
    if (!request.url?.endsWith('/readyz')) return void response.writeHead(503).end();
    clock.nowMs += 50_000;
    done = Math.min(steps, done + 1);
    const progress = { task: 'indexing', done, total: steps };
    const checks = isOpen ? {} : { channel: { status: 'fail', observed: 'inactive', progress } };
    response.end(JSON.stringify({ status: isOpen ? 'pass' : 'fail', checks }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, clock, isOpen: () => done === steps && !hangs };
}

t.test('start: the progress in /readyz prolongs the wait for an orderer', async (t) => {
  const { url, clock } = await serveStart(t, 4);
  await waitForState(1, () => fetchChannelState(url, 1));
  t.match(clock.printed().at(-1), [/^Orderer 1 .*indexing: 4 of 4$/]);
});

t.test('restart: waits until the further channels are open', async (t) => {
  const { url, isOpen } = await serveStart(t, 4);
  await waitForChannels([{ id: 1, url }], ['trade']);
  t.ok(isOpen());
});

for (const hangs of [false, true]) {
  t.test(
    `wait: a fixed time ${hangs ? 'ends if a start hangs' : 'lasts for a start'}`,
    async (t) => {
      const { url, isOpen } = await serveStart(t, 3, hangs);
      const isStarting = watchStarts();
      const problem = await waitOut(5_000, async () => (isOpen() ? undefined : 'silent'), {
        isStarting: () => isStarting([url]),
      });
      t.equal(problem, hangs ? 'silent' : undefined);
    },
  );
}

t.test('wait: one slow answer does not use up the time for another look', async (t) => {
  const clock = takeClock(t);
  const waitFor = (...problems: (string | undefined)[]) =>
    waitOut(5_000, async () => {
      clock.nowMs += 6_000;
      return problems.shift();
    });
  t.equal(await waitFor('it lags', undefined), undefined);
  t.equal(await waitFor('it lags', 'it still lags', undefined), 'it still lags');
});

t.test('fabric restart: does not advise to leave out a slow orderer, or a quorum', async (t) => {
  const network = { orderers: [1, 2, 3, 4] } as unknown as SupervisedNetwork;
  const advise = (failed: number[], isRunning: boolean) =>
    adviseWithout({ network, isInUse: () => isRunning }, [], failed)[0]?.message;
  t.notMatch(advise([4], true), '--without');
  t.notMatch(advise([1, 2, 3, 4], false), '--without');
  t.match(advise([4], false), '--without 4 ');
});

t.test('supervisor: the message of a timeout ends with one full stop', async (t) => {
  const clock = takeClock(t);
  const isReached = watchState(1, { timeoutMs: 60_000 });
  clock.nowMs = 61_000;
  t.throws(() => isReached({ state: 'unreachable', why: 'Nothing listens there.' }), {
    message: /60 s: Nothing listens there\.$/,
  });
});

t.test('start: many orderers on few cores get more time', async (t) => {
  t.equal(readyTimeoutMs(7, 2), 60_000);
  t.equal(readyTimeoutMs(31, 16), 60_000);
  t.equal(readyTimeoutMs(31, 2), 240_000);
});

t.test(
  'wait: does not advise to run the command again if the channel needs a chain restart',
  async (t) => {
    const isReached = watchState(1, { timeoutMs: 0, advice: 'Run it again.' });
    t.throws(() => isReached({ state: 'recovering', why: '', needsRestart: true }), {
      message: /^(?!.*Run it again).*needs a chain restart/,
    });
  },
);
