/** Services in a comparison get the same warm-up, fault model and spread of requests. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import timers from 'node:timers/promises';
import t, { type Test } from 'tap';
import { measureClients } from '../../bench/comparison.ts';
import { findContenders } from '../../bench/contenders.ts';
import { openLoad } from '../../bench/coordination/loads.ts';
import { writeInTurns } from '../../bench/coordination/lone-writes.ts';
import { SessionConnection } from '../../bench/coordination/session-connection.ts';
import { openLoad as openSetData } from '../../bench/coordination/set-data.ts';
import type { Service } from '../../bench/harness/contest.ts';
import { Histogram } from '../../bench/harness/histogram.ts';
import { Results } from '../../bench/harness/load.ts';
import { measureLoad } from '../../bench/harness/measure.ts';
import { createRequestLoad } from '../../bench/harness/request-load.ts';
import type { Run } from '../../bench/rest/conditions.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const run: Run = {
  ...{ cores: 2, faultModel: 'crash', orderers: 3, writers: 'anyone', durability: 'sync' },
  ...{ provider: 'shm', fastPath: true, pollUs: 0, fault: 'none', wait: 'certified' },
  ...{ envelopeBytes: 300, perRequest: 1, connections: 1, rate: null },
};

/** During this test only sleeping advances the clock, and it returns at once. */
function simulateClock(t: Test, round = (ms: number) => ms): void {
  const [{ now }, { setTimeout }] = [performance, timers];
  let nowMs = 0;
  performance.now = () => nowMs;
  Object.assign(timers, { setTimeout: async (ms: number) => (nowMs += round(ms)) });
  syncBuiltinESMExports();
  t.teardown(() => {
    performance.now = now;
    timers.setTimeout = setTimeout;
    syncBuiltinESMExports();
  });
}

/** During this test sessions have no server. Returns their requests. */
function simulateSessions(t: Test) {
  const requests: { port: number; bytes: number }[] = [];
  t.capture(SessionConnection, 'open', async (port: number) => {
    const request = async ({ length }: Buffer) => requests.push({ port, bytes: length });
    return { request, write: request, numberRequest() {} };
  });
  return requests;
}

t.test('contest: contenders that share a service divide its warm-up', async (t) => {
  simulateClock(t);
  const source =
    'export const openLoad = (_, r) => ({ start() {}, settle() { r.transactions++ } })';
  const plans = { module: `data:text/javascript,${source}`, plans: [{}] };
  const loadedMs = [0, 0];
  const services = ['shared', 'alone'].map(
    (name, index): Service => ({
      name,
      start: async () => ({
        pids: [],
        plans,
        async runTurn(turn) {
          const startMs = performance.now();
          const result = await turn();
          loadedMs[index]! += performance.now() - startMs;
          return result;
        },
        async close() {},
      }),
    }),
  );
  const contenders = [...services, { ...services[0]!, name: 'variant' }];
  const results = await measureClients(contenders, [1, 2], { warmupSeconds: 8, seconds: 1 }, 0);
  t.strictSame(
    results.map(({ firstSecond }) => firstSecond !== undefined),
    [true, true, false],
  );
  t.strictSame(loadedMs, [9000, 9000], 'the first second and the warm-up');
});

t.test(
  'request load: a turn may have a fixed rate, and an early timer shortens no latency',
  async (t) => {
    simulateClock(t, Math.floor);
    const results = new Results();
    const schedule = { ...run, index: 0, processes: 1, ports: [] };
    const sentMs: number[] = [];
    const load = createRequestLoad(schedule, results, {
      create: () => ({}),
      async send() {
        sentMs.push(performance.now());
        await timers.setTimeout(1);
        if (sentMs.length === 5) void load.stop?.();
        return { rejected: 0, lastSentMs: 0 };
      },
    });
    // The requests are due every 2.5 ms.
    load.start({ clients: 1, rate: 800, perRequest: 2 });
    await timers.setImmediate();
    t.equal(results.transactions, 10);
    t.strictSame(sentMs, [0, 2, 5, 7, 10]);
    t.ok(results.latencies.percentile(0) >= 1);
  },
);

t.test('request load: prepares for three times the rate of its fastest turn', async (t) => {
  simulateClock(t);
  const prepared: number[] = [];
  let [answerMs, left] = [0, 0];
  const schedule = { ...run, index: 0, processes: 1, ports: [] };
  const load = createRequestLoad(schedule, new Results(), {
    create: () => ({}),
    prepare: (count) => prepared.push(count),
    async send() {
      if (left-- === 0) void load.stop?.();
      await timers.setTimeout(answerMs);
      return { rejected: 0, lastSentMs: 0 };
    },
  });
  for (answerMs of [100, 10, 50, 50]) {
    left = 4;
    load.prepare?.({ seconds: 2 });
    load.start({ clients: 1, perRequest: 100 });
    await timers.setImmediate();
  }
  t.strictSame(prepared, [0, 6_000, 60_000, 60_000]);
});

t.test('request load: waits for its requests as long as some are confirmed', async (t) => {
  const [answers, timeouts]: [(() => void)[], (() => void)[]] = [[], []];
  simulateClock(t);
  Object.assign(timers, { setTimeout: () => new Promise<void>((end) => timeouts.push(end)) });
  syncBuiltinESMExports();
  const load = createRequestLoad({ ...run, index: 0, processes: 1, ports: [] }, new Results(), {
    create: () => ({}),
    send: () => new Promise((end) => answers.push(() => end({ rejected: 0, lastSentMs: 0 }))),
  });
  load.start({ clients: 3 });
  let isStopped = false;
  void load.stop?.().then(() => (isStopped = true));
  const states: boolean[] = [];
  for (const answer of [answers[0], answers[1], undefined]) {
    answer?.();
    await timers.setImmediate();
    timeouts.pop()?.();
    await timers.setImmediate();
    states.push(isStopped);
  }
  t.strictSame(states, [false, false, true]);
});

t.test('measurement: warns if the load had too few signatures', async (t) => {
  simulateClock(t);
  const warnings = t.capture(console, 'error');
  for (const signedLate of [0, 7]) {
    const take = async () => Object.assign(new Results(), { transactions: 9, signedLate });
    const nothing = async () => [];
    const load = { pids: [], take, start: nothing, stop: nothing, close: nothing };
    await measureLoad(load, { name: 'ours', pids: [], warmupSeconds: 0, seconds: 1 });
  }
  t.match(warnings.args(), { length: 1, 0: [/^ours: .* signed 7 .*--warmup/] });
});

t.test('lone writes: each group writes for the whole time', async (t) => {
  simulateClock(t);
  for (const length of [1, 2]) {
    const groups = Array.from({ length }, () => [
      { latencies: new Histogram(), write: () => timers.setTimeout(10), close() {} },
    ]);
    await writeInTurns(groups, 1);
    for (const { latencies } of groups.flat()) t.equal(latencies.count, 100);
  }
});

t.test('coordination load: creates and writes nodes of the given size', async (t) => {
  const requests = simulateSessions(t);
  await openLoad({ ports: [1], dataBytes: 2000 }, new Results()).start({ name: 'writes' });
  t.equal(requests.filter(({ bytes }) => bytes > 2000 && bytes < 2100).length, 2 * 64);
});

t.test('setData load: a lone client uses all servers in turn', async (t) => {
  const requests = simulateSessions(t);
  for (const connections of [1, 256]) {
    const plan = { ...run, connections, index: 0, processes: 1, ports: [1, 2, 3] };
    const load = await openSetData(plan, new Results());
    requests.length = 0;
    load.start({ clients: 1 });
    while (requests.length < 6) await Promise.resolve();
    await load.stop?.();
    t.match(requests.map(({ port }) => port).join(''), /^123123/);
  }
});

t.test('--compare: a build gets our fault model, or its name has the difference', async (t) => {
  for (const [help, suffix, args] of [
    ['--fault-model <name>', '', /--orderers 3 .*--fault-model crash$/],
    ['--orderers <n>', ' fault-model=byzantine,orderers=4', /--orderers 4 (?!.*--fault-model)/],
  ] as const) {
    const compare = await makeTempFolder(t);
    const source = `if (process.argv.includes('--help')) console.log('${help}');
      else { console.error(process.argv.join(' ')); process.exitCode = 1; }`;
    for (const file of ['out/deploy/cli.js', 'out/orderer/main.js']) {
      mkdirSync(dirname(join(compare, file)), { recursive: true });
      writeFileSync(join(compare, file), source);
    }
    const [, other] = await findContenders(run, { compare });
    t.equal(other!.name, compare + suffix);
    await t.rejects(other!.start(), args);
  }
});
