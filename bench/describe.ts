/** Formats a report as text for the terminal. */
import type { LoadOptions, RunConditions } from './conditions.ts';
import type {
  FailoverReport,
  LoadReport,
  OverloadReport,
  ProfileReport,
  Report,
  ServiceQuality,
} from './report.ts';

type OutputLine = readonly [name: string, text: string];

export function formatReport(report: Report): string {
  return formatLines([...conditionLines(report), ...modeLines(report)]);
}

/** The first lines of a comparison. */
export function formatHeading(report: RunConditions & LoadOptions & { mode: string }): string {
  return formatLines([...conditionLines(report), ['load', formatLoad(report)]]);
}

const formatLines = (lines: readonly OutputLine[]): string =>
  lines.map(([name, text]) => `${name.padEnd(12)}${text}`).join('\n');

function conditionLines(report: RunConditions & { mode: string }): readonly OutputLine[] {
  const { mode, orderers, writers, durability, provider, machine, load } = report;
  return [
    ['run', `${mode}, ${orderers} orderers, writers ${writers}, ${durability}, ${provider}`],
    ['machine', `${machine}, load average ${load} before the start`],
  ];
}

function modeLines(report: Report): readonly OutputLine[] {
  switch (report.mode) {
    case 'idle':
      return [['CPU', `${report.idlePercentOfCore} % of one core for all orderers together`]];
    case 'kill-primary':
    case 'stop-primary':
      return failOverLines(report);
    case 'overload':
      return overloadLines(report);
    default:
      return loadLines(report);
  }
}

function loadLines(report: LoadReport): readonly OutputLine[] {
  const { latencyMs, verificationShare: share } = report;
  const blocks = `${report.sequencesPerSecond} sequences/s, ${report.envelopesPerBlock} envelopes per block`;
  const cpu = `${report.cpuMicrosPerTransaction} µs per transaction for all orderers together`;
  const baseline = `${report.floorMicrosPerTransaction} µs per transaction for hashing, copying and writing alone`;
  const signatures = `${report.verifyMicros} µs to verify one; the throughput is ${formatCount(100 * (share ?? 0))} % of what the cores could verify`;
  return [
    ['load', formatLoad(report)],
    ['ordered', `${formatCount(report.transactionsPerSecond)} tx/s in ${blocks}`],
    ['certified', `p50 ${latencyMs.p50} ms, p99 ${latencyMs.p99} ms, p99.9 ${latencyMs.p999} ms`],
    ['CPU', `${cpu}, ${report.loadCpuMicrosPerTransaction} µs for the load generator`],
    ['floor', `${baseline}; the orderers used ${report.floorMultiple} times that`],
    ...(share === null ? [] : [['signatures', signatures] as const]),
    [
      'memory',
      `${report.rssMiB} MiB in the largest orderer; grew by ${report.rssBytesPerTransaction} bytes per transaction`,
    ],
    ['disk', `${report.durableWriteMs} ms per durable write of 4 KiB`],
    ...(report.profile === undefined ? [] : profileLines(report.profile)),
  ];
}

function profileLines({ stages, kernel }: ProfileReport): readonly OutputLine[] {
  const values = Object.entries(stages).map(
    ([stage, micros]): OutputLine => ['', `${String(micros).padStart(8)}  ${stage}`],
  );
  return [
    ['profile', 'µs of CPU per transaction, all orderers together:'],
    ...values,
    ['', `${String(kernel).padStart(8)}  of all this in the kernel`],
    [
      '',
      'Stages include their system calls, and the compilation of their code on the same thread.',
    ],
    ['', "The profiler's own threads are left out, but they slow the orderers down."],
  ];
}

function failOverLines(report: FailoverReport): readonly OutputLine[] {
  const { mode, times, failoverMs, audited } = report;
  const signal = mode === 'kill-primary' ? 'SIGKILL' : 'SIGSTOP';
  const chain = `${formatCount(audited.blocks)} blocks with ${formatCount(audited.transactions)} transactions`;
  return [
    ['load', formatLoad(report)],
    [
      'certified',
      `p50 ${failoverMs.p50} ms, p99 ${failoverMs.p99} ms, at most ${failoverMs.max} ms`,
    ],
    ['', `after a ${signal} of the primary, ${times} times`],
    ['chain', `${chain}: the same on all orderers, no transaction lost or repeated`],
  ];
}

function overloadLines(report: OverloadReport): readonly OutputLine[] {
  const { before, during, after, times, viewChanges } = report;
  const percentOfBefore = (service: ServiceQuality): string =>
    `${formatCount((100 * service.transactionsPerSecond) / before.transactionsPerSecond)} %`;
  const formatService = ({ transactionsPerSecond, p99Ms }: ServiceQuality): string =>
    `${formatCount(transactionsPerSecond)} tx/s, certified p99 ${formatCount(p99Ms)} ms`;
  return [
    ['load', formatLoad(report)],
    ['before', formatService(before)],
    [
      'overload',
      `${times} times as many clients, which offered ${formatCount(report.offeredPerSecond)} tx/s`,
    ],
    ['', `${formatService(during)}: ${percentOfBefore(during)}, ${viewChanges} view changes`],
    ['', `including rejected attempts, p99 ${formatCount(during.wholeP99Ms)} ms`],
    ['afterwards', `${formatService(after)}: ${percentOfBefore(after)}`],
    ['memory', `${report.rssMiB} MiB in the largest orderer`],
  ];
}

function formatLoad({ envelopeBytes, perRequest, connections, rate }: LoadOptions): string {
  const limit = rate === null ? '' : `, ${formatCount(rate)} tx/s offered`;
  return `${envelopeBytes}-byte envelopes, ${perRequest} per request, ${connections} concurrent requests${limit}`;
}

const formatCount = (value: number): string => Math.round(value).toLocaleString('en');
