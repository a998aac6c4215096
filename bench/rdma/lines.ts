/**
 * `verbatim bench lines`: latency and CPU time of a vote. Two processes write registers of 64 bytes
 * into each other's memory, over one provider after the other. Both sleep when there is nothing to
 * read, unless they poll.
 */
import { join } from 'node:path';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { Histogram } from '../harness/histogram.ts';
import { type LoadProcesses, withLoad } from '../harness/load-processes.ts';
import { formatCount, type Line, showProgress } from '../harness/report.ts';
import { durationOption, type Flags, integerOption, subcommand } from '../harness/subcommand.ts';
import { withHome } from '../harness/temporary-home.ts';
import { startClock } from '../harness/usage.ts';
import {
  type LinkCallbacks,
  openRegisterLink,
  type RegisterLink,
  registerCount,
} from './register-link.ts';
import type { Plan } from './register-peer.ts';

/** Sends until the deadline, and then calls `stop` with the number of its registers. */
type Traffic = (
  link: RegisterLink,
  deadline: number,
  stop: (count: number) => void,
) => LinkCallbacks;

const linesOptions = [
  durationOption(5),
  integerOption(
    '--poll-us <microseconds>',
    'poll for this time before sleeping; needs two free cores',
    0,
    10_000,
  ).default(0),
] as const;

type Options = Flags<typeof linesOptions>;

const module = new URL('register-peer.js', import.meta.url).href;

async function measureProvider(provider: string, folder: string, { duration, pollUs }: Options) {
  showProgress(`Writing registers over ${provider} …`);
  const address =
    provider === 'shm' ? join(folder, 'socket') : `127.0.0.2:${await findFreeBasePort(1)}`;
  const plan: Plan = { kind: 'echo', provider, address, pollUs };
  return withLoad({ module, plans: [plan] }, (echo) => measure(plan, echo, duration));
}

async function measure(plan: Plan, echo: LoadProcesses, seconds: number) {
  let callbacks: LinkCallbacks = { onRegister() {}, turn() {} };
  const [link] = await Promise.all([
    openRegisterLink(plan, 'listens', {
      onRegister: (registerIndex, value) => callbacks.onRegister(registerIndex, value),
      turn: () => callbacks.turn(),
    }),
    echo.start(),
  ]);
  /** Returns registers per second, and the CPU time of both processes for each. */
  const run = async (traffic: Traffic, ms = 1000 * seconds) => {
    const readClock = startClock([process.pid, ...echo.pids]);
    const count = await new Promise<number>((stop) => {
      callbacks = traffic(link, performance.now() + ms, stop);
    });
    const used = readClock();
    return { perSecond: Math.round(count / used.seconds), cpu: used.cpuMicros / count };
  };
  const measureRoundTrips = async (hasPayload = false) => {
    await run(pingPong(new Histogram(), false), 250 * seconds); // a warm-up
    const times = new Histogram();
    const { cpu } = await run(pingPong(times, hasPayload));
    return {
      cpu,
      micros: { p50: 1000 * times.percentile(0.5), p99: 1000 * times.percentile(0.99) },
    };
  };
  const measureBesideFlood = (kind: Plan['kind']) =>
    withLoad({ module, plans: [{ ...plan, kind }] }, async (flood) => {
      await flood.start();
      return (await measureRoundTrips()).micros;
    });
  try {
    const round = await measureRoundTrips();
    const line = await run(stream);
    return {
      provider: plan.provider,
      /** One register there and one back. */
      roundMicros: round.micros,
      /** The same, while payload is sent in the same direction at the full rate. */
      loadedMicros: (await measureRoundTrips(true)).micros,
      /** The same, while a third process writes valid registers, or random bytes, to this one. */
      neighbourMicros: {
        busy: await measureBesideFlood('busy'),
        hostile: await measureBesideFlood('hostile'),
      },
      linesPerSecond: line.perSecond,
      cpuMicros: { round: round.cpu, line: line.cpu },
    };
  } finally {
    link.close();
  }
}

/** Sends one register at a time, and waits for its echo. */
function pingPong(times: Histogram, hasPayload: boolean): Traffic {
  return (link, deadline, stop) => {
    let [count, sentAt] = [0, 0];
    const send = (): void => {
      count += 1;
      sentAt = performance.now();
      link.write(0, sentAt);
      link.flush();
    };
    const sendPayload = (): void => {
      if (!hasPayload) return;
      link.sendBatch();
      link.flush();
    };
    send();
    sendPayload();
    return {
      onRegister(registerIndex) {
        if (registerIndex !== 0) return;
        const now = performance.now();
        times.record(now - sentAt);
        if (now < deadline) send();
        else stop(count);
      },
      turn: sendPayload,
    };
  };
}

/** Keeps as many writes in progress as there are registers on the board. */
const stream: Traffic = (link, deadline, stop) => {
  const window = registerCount - 2;
  let [sent, received] = [0, 0];
  const fill = (): void => {
    for (; sent - received < window; sent += 1) link.write(1 + (sent % window), sent);
    link.flush();
  };
  fill();
  return {
    onRegister(_, count) {
      received = count;
    },
    turn() {
      if (performance.now() < deadline) fill();
      else if (received === sent) stop(sent);
    },
  };
};

function describeProvider(result: Awaited<ReturnType<typeof measure>>): Line[] {
  const { roundMicros, neighbourMicros, cpuMicros } = result;
  const text = ({ p50, p99 }: typeof roundMicros): string => `p50 ${p50} µs, p99 ${p99} µs`;
  return [
    [result.provider, `round trip: ${text(roundMicros)}; ${cpuMicros.round} µs of CPU`],
    ['', `with payload: ${text(result.loadedMicros)}`],
    ['', `beside a busy peer: ${text(neighbourMicros.busy)}`],
    ['', `beside a hostile peer: ${text(neighbourMicros.hostile)}`],
    [
      '',
      `stream: ${formatCount(result.linesPerSecond)} a second; ${cpuMicros.line} µs of CPU each`,
    ],
  ];
}

export const linesCommand = subcommand(
  'lines',
  {
    description: 'measure registers of 64 bytes between two processes: latency and CPU time',
    examples: ['verbatim bench lines', 'verbatim bench lines --poll-us 1000'],
    options: linesOptions,
  },
  (options) =>
    withHome(async ({ path }) => ({
      results: [
        await measureProvider('shm', path, options),
        await measureProvider('tcp', path, options),
      ],
    })),
  ({ results }) => ({ lines: results.flatMap(describeProvider) }),
);
