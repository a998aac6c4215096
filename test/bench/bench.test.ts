import t, { type Test } from 'tap';
import { joinParts, measureContest, medianOf } from '../../bench/harness/contest.ts';
import { Histogram } from '../../bench/harness/histogram.ts';
import { Results } from '../../bench/harness/load.ts';
import { withLoad } from '../../bench/harness/load-processes.ts';
import { drawPlot } from '../../bench/harness/plot.ts';
import { compareServices, roundNumbers, type Text } from '../../bench/harness/report.ts';
import { createRequestLoad } from '../../bench/harness/request-load.ts';
import { printTables } from '../../bench/report.ts';
import { EnvelopeGenerator, transactionIdsOf } from '../../bench/rest/envelope-generator.ts';
import { comparePhases, describeOverload } from '../../bench/rest/overload.ts';
import { createThroughputReport, describeThroughput } from '../../bench/rest/throughput.ts';
import { describeSweep } from '../../bench/sweep.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  computeEnvelopeId,
  parseEnvelope,
  serializedIdentity,
  splitList,
  validateEnvelope,
} from '../../ledger/envelope.ts';
import { validationCodes } from '../../ledger/envelope-rule.ts';

/** Accepts a deviation of 1 %, the width of a bucket. */
const assertClose = (t: Test, found: number, expected: number, what: string): void => {
  t.ok(found >= expected && found <= expected * 1.01 + 0.001, `${what}: ${found} for ${expected}`);
};

function histogramOf(durations: readonly number[]): Histogram {
  const histogram = new Histogram();
  for (const ms of durations) histogram.record(ms);
  return histogram;
}

t.test('histogram: percentiles are accurate for durations of any size', async (t) => {
  for (const unit of [0.001, 0.37, 1, 250, 1000]) {
    const histogram = histogramOf(Array.from({ length: 1000 }, (_, i) => (i + 1) * unit));
    t.equal(histogram.count, 1000);
    assertClose(t, histogram.percentile(0), unit, 'least');
    assertClose(t, histogram.percentile(0.5), 500 * unit, 'p50');
    assertClose(t, histogram.mean(), 500.5 * unit - 1e-9, 'mean');
    assertClose(t, histogram.percentile(0.999), 999 * unit, 'p99.9');
    assertClose(t, histogram.percentile(1), 1000 * unit, 'largest');
  }
});

t.test('histogram: counts durations outside its range', async (t) => {
  t.equal(new Histogram().percentile(0.99), 0);
  const histogram = histogramOf([-1, 0, 1e12]);
  t.equal(histogram.count, 3);
  t.equal(histogram.percentile(0.5), 0);
  t.equal(histogram.percentile(1), (2 ** 31 - 1) / 1000);
});

t.test('histogram: histograms of several processes can be added', async (t) => {
  const sum = histogramOf([1, 2, 3]);
  sum.add(new Histogram(structuredClone(histogramOf([4, 5]).counts)));
  t.strictSame(sum, histogramOf([1, 2, 3, 4, 5]));
});

t.test('histogram: corrects for coordinated omission during a stall', async (t) => {
  // 99 responses after 1 ms and one after 100 ms: 99 more requests would have waited 99 ms to 1 ms.
  const histogram = histogramOf([...Array(99).fill(1), 100]);
  assertClose(t, histogram.percentile(0.99), 1, 'as measured');
  const corrected = histogram.correctedForOmission(1);
  t.equal(corrected.count, 199);
  assertClose(t, corrected.percentile(0.99), 99, 'corrected');
  t.strictSame(histogram.correctedForOmission(200), histogram, 'unchanged without a stall');
});

function envelopeOptions() {
  const { signer } = generateSigner('ed25519');
  const creator = serializedIdentity('ClientMSP', signer.publicKeyPem);
  return { channel: 'main', creator, size: 300, signer };
}

t.test('load: generates valid, unique envelopes of the requested size', async (t) => {
  const { signer, ...unsigned } = envelopeOptions();
  const rule = { channel: 'main', envelopeBytesMax: 300, writers: [unsigned.creator] };
  const key = nodeCrypto.publicKey(signer.publicKeyPem);
  for (const options of [unsigned, { ...unsigned, signer }]) {
    const envelopes = new EnvelopeGenerator(options);
    // 12 of the 14 signatures are created in advance, the others on demand.
    envelopes.presign(10);
    const list = envelopes.createList(7);
    envelopes.renewList(list);
    const firstIds = transactionIdsOf(list);
    const first = (splitList(list) ?? []).map((envelope) => Buffer.from(envelope));
    // Of these 5, three are left from before.
    envelopes.presign(5);
    envelopes.renewList(list);
    const all = [...first, ...(splitList(list) ?? [])];
    t.equal(all.length, 14);
    const late = [envelopes.takeSignedLate(), envelopes.takeSignedLate()];
    t.strictSame(late, ['signer' in options ? 2 : 0, 0]);
    for (const envelope of all) {
      t.equal(envelope.length, 300);
      t.equal(validateEnvelope(envelope, rule), validationCodes.valid);
      const { payload, signature } = parseEnvelope(envelope)!;
      t.equal(key?.verify(payload, signature), 'signer' in options);
    }
    const envelopeIds = all.map((envelope) =>
      Buffer.from(computeEnvelopeId(nodeCrypto.sha256, envelope)).toString('hex'),
    );
    t.equal(new Set(envelopeIds).size, 14);
    t.strictSame([...firstIds, ...transactionIdsOf(list)], envelopeIds);
  }
});

t.test('load: rejects an envelope size below the minimum', async (t) => {
  t.throws(() => new EnvelopeGenerator({ ...envelopeOptions(), size: 100 }), /\b\d{3}\b.*\b100\b/);
});

const run = {
  faultModel: 'byzantine' as const,
  ...({ cores: 2, orderers: 4, writers: 'listed', durability: 'sync', provider: 'shm' } as const),
  ...{ fastPath: true, pollUs: 0 },
  ...{
    envelopeBytes: 300,
    perRequest: 500,
    connections: 32,
    rate: null,
    wait: 'certified' as const,
  },
};
const floor = { floorMicrosPerTransaction: 2, durableWriteMs: 0.2341, verifyMicros: 100 };
const measured = {
  seconds: 10,
  transactions: 50_000,
  rejected: 0,
  signedLate: 0,
  blocks: 100,
  sequences: 110,
  cpuMicros: 1_000_000,
  loadCpuMicros: 50_000,
  busiestThreadMicros: 200_000,
  latencies: histogramOf([...Array(99).fill(10), 1000]),
  lastAttempts: histogramOf([10]),
  residentBytes: 200 * 2 ** 20,
  growthBytes: 100_000,
};

const textOf = ({ lines = [] }: Text): string => lines.map((line) => line.join(' ')).join('\n');

t.test('report: CPU per transaction, relative to the hardware baseline', async (t) => {
  const report = roundNumbers(createThroughputReport(run, floor, measured));
  t.match(report, {
    mode: 'saturated',
    transactionsPerSecond: 5000,
    sequencesPerSecond: 11,
    envelopesPerBlock: 500,
    cpuMicrosPerTransaction: 20,
    loadCpuMicrosPerTransaction: 1,
    floorMultiple: 10,
    rssMiB: 200,
    rssBytesPerTransaction: 2,
    durableWriteMs: 0.234,
    // Two cores verify 20,000 signatures per second, and two orderers verify each one.
    verificationShare: 0.5,
  });
  t.match(textOf(describeThroughput(report)), /5,000 tx\/s.*\n.*\nCPU 20 µs/);
});

t.test('report: latencies are corrected for omission in a closed loop only', async (t) => {
  const p99Of = (rate: number | null) =>
    createThroughputReport({ ...run, rate }, floor, measured).latencyMs.p99!;
  assertClose(t, p99Of(null), 990, 'closed loop');
  assertClose(t, p99Of(5000), 10, 'open loop');
});

t.test('report: prints the measured median, and labels corrected tails', async (t) => {
  const latencies = histogramOf([0.1, 0.1, 0.1, 10]);
  const reportOf = (rate: number | null) =>
    createThroughputReport({ ...run, rate }, floor, { ...measured, latencies });
  const corrected = /certified p50 0.1 ms; corrected for coordinated omission: p99 /;
  t.match(textOf(describeThroughput(reportOf(null))), corrected);
  t.notMatch(textOf(describeThroughput(reportOf(5000))), /corrected/);
  t.ok(reportOf(null).latencyMs.p50! > 4, 'latencyMs has the corrected median');
});

t.test('report: shows the profile by stage, the most expensive first', async (t) => {
  const stages = new Map(Object.entries({ blocks: 50_000, 'HTTP and REST': 500_000 }));
  const profile = { stages, kernelMicros: 100_000 };
  const report = createThroughputReport(run, floor, { ...measured, profile });
  t.strictSame(report.profile, { stages: { 'HTTP and REST': 10, blocks: 1 }, kernel: 2 });
  t.match(describeThroughput(report).table, [
    { stage: 'HTTP and REST' },
    { stage: 'blocks' },
    { stage: /kernel/ },
  ]);
});

t.test('report: fails if nothing was ordered', async (t) => {
  const nothing = { ...measured, transactions: 0 };
  t.throws(() => createThroughputReport(run, floor, nothing), {
    kind: 'timeout',
    message: /--duration/,
  });
});

t.test('report: failover times have median, p99 and maximum', async (t) => {
  const { p50, p99, max } = histogramOf(Array.from({ length: 30 }, (_, i) => 30 - i)).summary();
  assertClose(t, p50, 15, 'p50');
  assertClose(t, p99, 30, 'p99');
  t.equal(max, p99);
});

t.test('report: overload is compared with normal load', async (t) => {
  const latencies = histogramOf([1000]);
  const during = { ...measured, transactions: 45_000, rejected: 400_000, latencies };
  const phases = comparePhases(measured, during, measured);
  t.equal(phases.offeredPerSecond, 44_500);
  assertClose(t, phases.during.p99Ms, 10, 'from the accepted attempt');
  assertClose(t, phases.during.wholeP99Ms, 1000, 'from the first attempt');
  t.match(
    textOf(describeOverload({ mode: 'overload', ...run, times: 10, viewChanges: 0, ...phases })),
    /44,500 tx\/s.*\n +4,500 tx\/s.*: 90 %, 0 .*\n.*p99 1,\d+ ms\n.*100 %/,
  );
});

t.test('comparison: has a column for each service, and ratios to the others', async (t) => {
  const rates = Object.entries({ verbatim: 30_000, old: 4_000, etcd: 60_000 });
  const results = rates.map(([service, rate]) => ({ service, rate }));
  const tableOf = (count: number) =>
    compareServices([['rate', ({ rate }) => rate]], results.slice(0, count));
  const own = { measured: 'rate', verbatim: '30,000' };
  t.strictSame(tableOf(1), [own]);
  t.strictSame(tableOf(2), [{ ...own, old: '4,000', ratio: '7.5' }]);
  t.strictSame(tableOf(3), [
    { ...own, old: '4,000', 'ratio to old': '7.5', etcd: '60,000', 'ratio to etcd': '0.5' },
  ]);
});

t.test('comparison: services warm up and take turns, and each figure is a median', async (t) => {
  const order: string[] = [];
  const part = {
    name: 'load',
    contenders: [{ name: 'a' }, { name: 'b' }],
    warmUp: async ({ name }: { name: string }) => order.push(name.toUpperCase()),
    measure: async ({ name }: { name: string }) => ({ load: { rate: order.push(name) } }),
  };
  const [first] = (await measureContest([part], 3)).flat();
  t.equal(order.join(''), 'BAabbaab');
  const rounds = [3, 6, 7].map((rate) => ({ load: { rate } }));
  t.strictSame(first, { service: 'a', load: { rate: 6 }, rounds });
  t.equal(medianOf([5, 1]), 3);
});

t.test('load processes: an error in one of them is reported with its cause', async (t) => {
  const source = 'export const openLoad = () => ({ start() { throw new Error("no server"); } })';
  const plans = { module: `data:text/javascript,${source}`, plans: [{}] };
  await t.rejects(
    withLoad(plans, (load) => load.start()),
    { kind: 'failed', message: /no server/ },
  );
});

t.test(
  'request load: can be started again with its share of another number of clients',
  async (t) => {
    const schedule = { ...run, connections: 256, index: 1, processes: 2, ports: [] };
    const answers: (() => void)[] = [];
    const attempts = { rejected: 0, lastSentMs: 0 };
    const load = createRequestLoad(schedule, new Results(), {
      create: () => ({}),
      send: () => new Promise((resolve) => answers.push(() => resolve(attempts))),
    });
    for (const [turn, share] of [
      [undefined, 256],
      [{ clients: 1 }, 1],
      [{ clients: 16 }, 8],
    ] as const) {
      load.start(turn);
      t.equal(answers.length, share);
      const stopped = load.stop?.();
      t.throws(() => load.start(turn), 'while requests are unconfirmed');
      for (const answer of answers.splice(0)) answer();
      await stopped;
    }
  },
);

t.test('sweep: has a row for each number of clients and service, with ratios', async (t) => {
  const figures = (transactionsPerSecond: number, p50Ms: number) => ({
    ...{
      transactionsPerSecond,
      p50Ms,
      meanMs: 3,
      p99Ms: 10,
      residentMiB: 1,
      restingPercentOfCore: p50Ms,
    },
    ...{
      cpuMicrosPerTransaction: 100,
      busiestThreadMicrosPerTransaction: 1,
      loadCpuMicrosPerTransaction: 1,
    },
  });
  const point = (clients: number, rate: number) => ({
    clients,
    rounds: [],
    ...figures(rate, (1000 * clients) / rate),
  });
  const results = [
    { service: 'verbatim', firstSecond: figures(250, 4), points: [point(1, 500), point(16, 8000)] },
    { service: 'etcd', firstSecond: undefined, points: [point(1, 1000), point(16, 2000)] },
  ];
  const sweep = { mode: 'sweep', fault: 'down', clients: [1, 16], seconds: 1, rounds: 5 } as const;
  const text = describeSweep({ ...run, ...sweep, rate: null, results });
  t.match(textOf(text), /\bdown\b.*\b8 %/s);
  t.strictSame(
    text.table?.map((row) => Object.values(row).join('|')),
    [
      '1|verbatim|500|2|3|10|100|||||',
      '1|etcd|1,000|1|3|10|100|0.5|2|1|1|1',
      '16|verbatim|8,000|2|3|10|100|||||',
      '16|etcd|2,000|8|3|10|100|4|0.25|1|1|1',
      '1, first second|verbatim|250|4|3|10|100|||||',
    ],
  );
});

t.test('bench report: prints the other tables if one fails, and then fails', async (t) => {
  const printed: string[] = [];
  const content = { header: ['a', 'b'], rows: [['1', '2']], note: 'A note.' };
  const measure = async () => content;
  const tables = {
    default: () => Promise.reject(new Error('no server')),
    start: measure,
    proofs: measure,
  };
  await t.rejects(
    printTables(tables, ['proofs', 'peer', 'default'], (text) => printed.push(text)),
    { kind: 'failed', message: /`default`.*no server/ },
  );
  t.strictSame(printed, ['\n### Proofs\n\n| a | b |\n|---|---|\n| 1 | 2 |\n\nA note.']);
});

t.test('plot: has logarithmic axes, and escapes the names of its curves', async (t) => {
  const points = [1, 10, 100].map((x) => ({ x, y: x / 10, label: `at ${x}` }));
  const curves = ['a<b', 'same'].map((name) => ({ name, points }));
  const svg = drawPlot({ title: '', notes: [], xTitle: '', yTitle: '', curves });
  const [a, b, c] = /points="(.*?)"/
    .exec(svg)![1]!
    .split(' ')
    .map((pair) => pair.split(',').map(Number));
  t.ok(b![0]! > a![0]! && b![1]! < a![1]!, 'larger values lie to the right and above');
  for (const axis of [0, 1])
    t.ok(
      Math.abs(a![axis]! + c![axis]! - 2 * b![axis]!) < 0.3,
      'equal factors are equal distances',
    );
  t.match(svg, />0\.05<.*>a&#60;b</s);
  t.equal(svg.split('>at 10<').length, 2, 'a label does not cover another one');
});

t.test('rounds: all services have their turn with a part before the next part', async (t) => {
  let turns = 0;
  const contenders = [{ name: 'a' }, { name: 'b' }];
  const measure = async () => ({ turn: ++turns });
  const parts = ['rate', 'latency'].map((name) => ({ name, contenders, measure }));
  const [first, second] = joinParts(parts, await measureContest(parts, 3));
  const figures = (rate: number, latency: number) => ({
    rate: { turn: rate },
    latency: { turn: latency },
  });
  const rounds = [figures(1, 3), figures(8, 6), figures(9, 11)];
  t.strictSame(first, { service: 'a', ...figures(8, 6), rounds });
  t.match(second, { service: 'b', ...figures(7, 5) });
});

t.test('rounds: a part without a warm-up leaves its share to the others', async (t) => {
  const shares: number[] = [];
  const cold = { name: '', contenders: [{ name: 'a' }], measure: async () => ({}) };
  const warm = { ...cold, warmUp: async (_: object, seconds: number) => shares.push(seconds) };
  await measureContest([warm, cold, warm], 1, 8);
  t.strictSame(shares, [4, 4]);
});
