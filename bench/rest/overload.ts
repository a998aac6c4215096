/** `verbatim bench --overload`: more load than the orderers can order, and the time before and after. */
import type { Network } from '../../cli/network/home.ts';
import { withLoad } from '../harness/load-processes.ts';
import { type Measurement, measureLoad, type Timing } from '../harness/measure.ts';
import { formatCount, type Text } from '../harness/report.ts';
import { describeRun, type Run } from './conditions.ts';
import { planSubmissions } from './load.ts';
import { fetchClusters, ordererPids } from './network.ts';

/** Seconds of the measurements before and after the overload. */
const baselineSeconds = 10;
/** Seconds after the overload until the last measurement begins. */
const recoverySeconds = 5;

/** `times`: the number of clients under overload, as a multiple of `connections`. */
export async function measureOverload(network: Network, run: Run, timing: Timing, times: number) {
  const pids = ordererPids(network);
  const measure = (name: string, factor: number, warmupSeconds: number, seconds: number) => {
    const plans = planSubmissions(network, { ...run, connections: factor * run.connections });
    return withLoad(plans, (load) => measureLoad(load, { name, pids, warmupSeconds, seconds }));
  };
  const highestView = async () =>
    Math.max(...(await fetchClusters(network)).map(({ view }) => Number(view)));
  const before = await measure('Before the overload', 1, timing.warmupSeconds, baselineSeconds);
  const viewBefore = await highestView();
  const during = await measure('Overload', times, 0, timing.seconds);
  const after = await measure('After the overload', 1, recoverySeconds, baselineSeconds);
  const viewChanges = (await highestView()) - viewBefore;
  return { mode: 'overload', ...run, times, viewChanges, ...comparePhases(before, during, after) };
}

export function comparePhases(before: Measurement, during: Measurement, after: Measurement) {
  const qualityOf = ({ transactions, seconds, latencies, lastAttempts }: Measurement) => ({
    transactionsPerSecond: Math.round(transactions / seconds),
    /** From the last attempt to send a list until it was confirmed. */
    p99Ms: lastAttempts.percentile(0.99),
    /** The same, including the earlier attempts that were rejected. */
    wholeP99Ms: latencies.percentile(0.99),
  });
  return {
    offeredPerSecond: Math.round((during.transactions + during.rejected) / during.seconds),
    before: qualityOf(before),
    during: qualityOf(during),
    after: qualityOf(after),
    /** Of the largest orderer. */
    rssMiB: during.residentBytes / 2 ** 20,
  };
}

export function describeOverload(report: Awaited<ReturnType<typeof measureOverload>>): Text {
  const { before, during, after, times, viewChanges } = report;
  const describe = ({ transactionsPerSecond: rate, p99Ms }: typeof before): string => {
    const percent = formatCount((100 * rate) / before.transactionsPerSecond);
    return `${formatCount(rate)} tx/s, ${report.wait} p99 ${formatCount(p99Ms)} ms: ${percent} %`;
  };
  const offered = formatCount(report.offeredPerSecond);
  return {
    lines: [
      ...describeRun(report),
      ['before', describe(before)],
      ['overload', `${times} times as many clients, which offered ${offered} tx/s`],
      ['', `${describe(during)}, ${viewChanges} view changes`],
      ['', `including rejected attempts, p99 ${formatCount(during.wholeP99Ms)} ms`],
      ['afterwards', describe(after)],
      ['memory', `${report.rssMiB} MiB in the largest orderer`],
    ],
  };
}
