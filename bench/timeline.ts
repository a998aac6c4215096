/**
 * `verbatim bench timeline`: when each step of a lone transaction happens at three orderers, and how
 * long they work for it. `rest/timeline/probe.ts` records that inside the orderers. The probe and
 * the pauses between the transactions make the latency higher than that of `--one-in-flight`.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../base/failure.ts';
import type { Network } from '../cli/network/home.ts';
import { supervise } from '../cli/network/orderers.ts';
import type { LaunchOptions } from '../cli/supervisor/supervisor.ts';
import type { Timing } from './harness/measure.ts';
import { formatCount, type Line, showProgress, type Text } from './harness/report.ts';
import { sizeOption, subcommand, timingOf, timingOptions } from './harness/subcommand.ts';
import {
  conditionsOf,
  describeRun,
  networkOptions,
  type Run,
  waitOption,
} from './rest/conditions.ts';
import { waitUntilAllVote } from './rest/failover.ts';
import { openSubmitter } from './rest/load.ts';
import { ordererPids, withBenchNetwork } from './rest/network.ts';
import { estimateCriticalPath } from './rest/timeline/critical-path.ts';
import { type Event, eventsFile, folderVariable, nowMicros } from './rest/timeline/events.ts';
import {
  findTransactions,
  medianMicros,
  type Request,
  roles,
  summarizeSteps,
} from './rest/timeline/steps.ts';

/** After each answer, so that the orderers finish one transaction before the next one begins. */
const pauseMs = 5;
/** Of fewer, the median of a step says little, so a short measurement goes on until it has these. */
const requestsMin = 40;
/** The events of this number of requests fit into the probe's ring. */
const requestsMax = 5_000;

const prepareProbe = (home: string): LaunchOptions => ({
  moreNodeOptions: [`--import=${new URL('rest/timeline/probe.js', import.meta.url)}`],
  environment: { [folderVariable]: home },
});

function measureTimeline(run: Run, timing: Timing) {
  showProgress(`Starting ${run.orderers} orderers …`);
  return withBenchNetwork({ ...run, instrument: prepareProbe }, async ({ network }) => {
    const primary = await waitUntilAllVote(network);
    const [answering, other] = network.orderers.filter((id) => id !== primary);
    const requests = await sendRequests(network, answering!, run, timing);
    if ((await waitUntilAllVote(network)) !== primary)
      throw new Failure('failed', 'The primary changed during the measurement.');
    const pids = ordererPids(network);
    await supervise(network).stop();
    const eventsOf = (id: number): Event[] =>
      JSON.parse(
        readFileSync(eventsFile(network.home, pids[network.orderers.indexOf(id)]!), 'utf8'),
      );
    const transactions = findTransactions(requests, {
      answering: eventsOf(answering!),
      primary: eventsOf(primary),
      other: eventsOf(other!),
    });
    return {
      mode: 'timeline',
      ...run,
      transactions: transactions.length,
      latencyMicros: medianMicros(transactions, (each) => each.answeredMicros - each.sentMicros),
      steps: summarizeSteps(transactions),
      criticalPath: estimateCriticalPath(transactions, run.wait, run.fastPath),
    };
  });
}

/** Submits to one orderer, and returns the requests after the warm-up. */
async function sendRequests(network: Network, id: number, run: Run, timing: Timing) {
  const { envelopeBytes, wait, writers } = run;
  const submitter = openSubmitter(network, id, envelopeBytes, wait, writers === 'listed');
  const send = async () => {
    submitter.renew();
    const sentMicros = nowMicros();
    await submitter.write();
    return { sentMicros, answeredMicros: nowMicros() };
  };
  const requests: Request[] = [];
  try {
    showProgress(`Warming up for ${timing.warmupSeconds} s …`);
    for (const end = nowMicros() + 1e6 * timing.warmupSeconds; nowMicros() < end;) await send();
    showProgress(`Measuring for ${timing.seconds} s …`);
    await sleep(pauseMs);
    const end = nowMicros() + 1e6 * timing.seconds;
    while (requests.length < (nowMicros() < end ? requestsMax : requestsMin)) {
      const times = await send();
      await sleep(pauseMs);
      requests.push({ ...times, endMicros: nowMicros() });
    }
    return requests;
  } finally {
    submitter.close();
  }
}

const pollingLine: Line = [
  '',
  'Polling counts as work, so a part in which an orderer waits is too long.',
];

function describeTimeline(report: Awaited<ReturnType<typeof measureTimeline>>): Text {
  const { transactions, latencyMicros, steps, criticalPath } = report;
  const format = (micros: number | undefined, missing = '') =>
    micros === undefined ? missing : formatCount(micros);
  const partLine = (micros: number | undefined, text: string): Line => [
    '',
    `${format(micros, '?').padStart(6)}  ${text}`,
  ];
  return {
    lines: [
      ...describeRun(report),
      [
        report.wait,
        `after ${format(latencyMicros)} µs: the median of ${formatCount(transactions)} transactions, ${pauseMs} ms apart, with the probe`,
      ],
      [
        'estimate',
        'the critical path with a core and a disk for each orderer, in µs, from measured parts:',
      ],
      ...criticalPath.parts.map(({ part, micros }) => partLine(micros, part)),
      partLine(
        criticalPath.estimateMicros,
        'in all. This is a sum, and was not measured as a whole',
      ),
      ...(report.pollUs ? [pollingLine] : []),
      [
        'steps',
        'medians in µs. at: since the request was sent. worked: CPU time since the first step there',
      ],
    ],
    table: steps.map(({ step, ...figures }) => ({
      step,
      ...Object.fromEntries(
        roles.flatMap((role) => [
          [`${role}: at`, format(figures[role]?.atMicros)],
          [`${role}: worked`, format(figures[role]?.workedMicros)],
        ]),
      ),
    })),
  };
}

export const timelineCommand = subcommand(
  'timeline',
  {
    description:
      'show when each step of a lone transaction happens at the orderers, and estimate its latency with a core for each',
    examples: [
      'verbatim bench timeline --wait decided',
      'verbatim bench timeline --fast-path false',
    ],
    options: [
      sizeOption().default(300),
      ...timingOptions({ duration: 5, warmup: 30 }),
      ...networkOptions,
      waitOption,
    ],
  },
  (options) => {
    const { size, wait } = options;
    if (options.faultModel !== 'byzantine' || (options.orderers ?? 4) < 4)
      throw new Failure(
        'usage',
        'The time line follows the steps of PBFT. It needs the fault model byzantine, and at least four orderers.',
      );
    const load = { envelopeBytes: size, perRequest: 1, connections: 1, rate: null, wait };
    return measureTimeline(
      // Polling would count as work in the estimate.
      { pollUs: 0, ...conditionsOf(options), ...load },
      timingOf(options),
    );
  },
  describeTimeline,
);
