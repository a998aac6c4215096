import t, { type Test } from 'tap';
import { comparisonRows } from '../../bench/comparison-report.ts';
import { formatReport } from '../../bench/describe.ts';
import { Histogram } from '../../bench/harness/histogram.ts';
import { mediansOf } from '../../bench/harness/rounds.ts';
import {
  createFailoverReport,
  createLoadReport,
  createOverloadReport,
} from '../../bench/report.ts';
import { EnvelopeGenerator, transactionIdsOf } from '../../bench/rest/envelope-generator.ts';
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
  return { channel: 'main', creator, size: 300, perList: 7, signer };
}

t.test('load: generates valid, unique envelopes of the requested size', async (t) => {
  const { signer, ...unsigned } = envelopeOptions();
  const rule = { channel: 'main', envelopeBytesMax: 300, writers: [unsigned.creator] };
  const key = nodeCrypto.publicKey(signer.publicKeyPem);
  for (const options of [unsigned, { ...unsigned, signer }]) {
    const envelopes = new EnvelopeGenerator(options);
    // 10 of the 14 signatures are created in advance, the others on demand.
    envelopes.presign(10);
    const list = envelopes.createList();
    const firsts = [envelopes.renewList(list)];
    const first = (splitList(list) ?? []).map((envelope) => Buffer.from(envelope));
    firsts.push(envelopes.renewList(list));
    const all = [...first, ...(splitList(list) ?? [])];
    t.strictSame(firsts, [0, 7]);
    t.equal(all.length, 14);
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
    t.strictSame([...transactionIdsOf(envelopes.certifiedLists(firsts))], envelopeIds);
  }
});

t.test('load: rejects an envelope size below the minimum', async (t) => {
  t.throws(() => new EnvelopeGenerator({ ...envelopeOptions(), size: 100 }), /at least \d+ bytes/);
});

const where = {
  machine: 'a machine',
  cores: 2,
  load: 0.1,
  orderers: 4,
  writers: 'listed',
  durability: 'sync',
  provider: 'shm',
} as const;
const floor = { floorMicrosPerTransaction: 2, durableWriteMs: 0.2341, verifyMicros: 100 };
const options = { envelopeBytes: 300, perRequest: 500, connections: 32, rate: null };
const measured = {
  seconds: 10,
  transactions: 50_000,
  rejected: 0,
  blocks: 100,
  sequences: 110,
  cpuMicros: 1_000_000,
  loadCpuMicros: 50_000,
  latencies: histogramOf([...Array(99).fill(10), 1000]),
  lastAttempts: histogramOf([10]),
  residentBytes: 200 * 2 ** 20,
  growthBytes: 100_000,
};

t.test('report: CPU per transaction, relative to the hardware baseline', async (t) => {
  const report = createLoadReport(where, options, floor, measured);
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
  t.match(formatReport(report), /5,000 tx\/s.*\n.*\nCPU +20 µs/);
});

t.test('report: latencies are corrected for omission in a closed loop only', async (t) => {
  const waiting = createLoadReport(where, options, floor, measured).latencyMs;
  const offered = createLoadReport(where, { ...options, rate: 5000 }, floor, measured).latencyMs;
  assertClose(t, waiting.p99, 990, 'closed loop');
  assertClose(t, offered.p99, 10, 'open loop');
});

t.test('report: shows the profile by stage, the most expensive first', async (t) => {
  const stages = new Map([
    ['blocks', 50_000],
    ['HTTP and REST', 500_000],
  ]);
  const profile = { stages, kernelMicros: 100_000 };
  const report = createLoadReport(where, options, floor, { ...measured, profile });
  t.strictSame(report.profile, { stages: { 'HTTP and REST': 10, blocks: 1 }, kernel: 2 });
  t.match(
    formatReport(report),
    /profile .*\n +10 {2}HTTP and REST\n +1 {2}blocks\n +2 {2}of all this/,
  );
});

t.test('report: fails if nothing was ordered', async (t) => {
  const nothing = { ...measured, transactions: 0 };
  t.throws(() => createLoadReport(where, options, floor, nothing), /Nothing was ordered/);
});

t.test('report: failover times have median, p99 and maximum', async (t) => {
  const durations = Array.from({ length: 30 }, (_, i) => 30 - i);
  const report = createFailoverReport(where, options, 'stop', durations, {
    blocks: 7,
    transactions: 70,
  });
  t.match(report, { mode: 'stop-primary', times: 30, failoverMs: { p50: 15, p99: 30, max: 30 } });
  t.match(
    formatReport(report),
    /p50 15 ms, p99 30 ms, at most 30 ms\n.*SIGSTOP of the primary, 30 times/,
  );
});

t.test('report: overload is compared with normal load', async (t) => {
  const latencies = histogramOf([1000]);
  const during = { ...measured, transactions: 45_000, rejected: 400_000, latencies };
  const report = createOverloadReport(
    where,
    options,
    10,
    { before: measured, during, after: measured },
    0,
  );
  t.equal(report.offeredPerSecond, 44_500);
  assertClose(t, report.during.p99Ms, 10, 'from the accepted attempt');
  assertClose(t, report.during.wholeP99Ms, 1000, 'from the first attempt');
  t.match(
    formatReport(report),
    /offered 44,500 tx\/s.*\n +4,500 tx\/s.*: 90 %, 0 view changes\n.*p99 1,\d+ ms\n.*100 %/,
  );
});

t.test('comparison: has a column for each service, and ratios to the others', async (t) => {
  const resultOf = (service: string, value: number) => {
    const figures = {
      transactionsPerSecond: value,
      cpuMicrosPerTransaction: 1e6 / value,
      loadCpuMicrosPerTransaction: 20,
      p50Ms: 0.1234,
      p99Ms: 7,
    };
    return { service, ...figures, rounds: [figures] };
  };
  const results = [resultOf('verbatim', 30_000), resultOf('old', 4_000), resultOf('etcd', 60_000)];
  const [rate, cpu] = comparisonRows({ results });
  t.strictSame(rate, {
    measured: 'transactions/s',
    verbatim: '30,000',
    old: '4,000',
    'ratio to old': '7.5',
    etcd: '60,000',
    'ratio to etcd': '0.5',
  });
  t.match(cpu, { verbatim: '33.3', 'ratio to old': '0.13', 'ratio to etcd': '2' });
});

t.test('comparison: reports the median of each figure', async (t) => {
  const rounds = [5, 1, 3].map((value) => ({ rate: value, cpu: 10 - value }));
  t.strictSame(mediansOf(rounds), { rate: 3, cpu: 7 });
  t.strictSame(mediansOf(rounds.slice(0, 2)), { rate: 3, cpu: 7 });
});
