/**
 * `verbatim bench lines`: latency and CPU time of a vote. Two processes write registers of 64 bytes
 * into each other's memory, over one provider after the other. Both sleep when there is nothing to
 * read.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import type { Provider } from '../../cli/network/home.ts';
import { exampleHelp, integerParser, printJson } from '../../cli/terminal/output.ts';
import { Histogram } from '../harness/histogram.ts';
import { clearProgress, showProgress } from '../harness/progress.ts';
import { cpuMicros, describeMachine } from '../harness/usage.ts';
import {
  type LinkCallbacks,
  openRegisterLink,
  type RegisterLink,
  registerCount,
} from './register-link.ts';

type Options = { readonly duration: number; readonly json?: true };
type RoundTrip = { readonly p50: number; readonly p99: number };
type Result = {
  readonly provider: Provider;
  /** One register there and one back. */
  readonly roundMicros: RoundTrip;
  /** The same, while payload is sent in the same direction at the full rate. */
  readonly loadedMicros: RoundTrip;
  /**
   * The same, while a third process writes to this one at the full rate: valid registers, or random
   * bytes.
   */
  readonly neighbourMicros: { readonly busy: RoundTrip; readonly hostile: RoundTrip };
  readonly linesPerSecond: number;
  /** CPU time of both processes. */
  readonly cpuMicros: { readonly round: number; readonly line: number };
};

const programs = {
  echo: join(import.meta.dirname, 'register-echo.js'),
  flood: join(import.meta.dirname, 'register-flood.js'),
};
const providers: readonly Provider[] = ['shm', 'tcp'];

async function bench({ duration, json }: Options): Promise<void> {
  const load = loadavg()[0] ?? 0;
  const results: Result[] = [];
  for (const provider of providers) {
    showProgress(`Writing registers over ${provider} …`);
    results.push(await measure(provider, duration * 1000));
  }
  clearProgress();
  if (json) printJson({ machine: describeMachine(), load, results });
  else console.log(describe(load, results));
}

async function measure(provider: Provider, ms: number): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-bench-'));
  const port = 10_000 + (process.pid % 20_000);
  const address = provider === 'shm' ? join(folder, 'socket') : `127.0.0.2:${port}`;
  const echo = fork(programs.echo, [provider, address]);
  let callbacks: LinkCallbacks = { onRegister() {}, turn() {} };
  const link = await openRegisterLink(provider, address, 'listens', {
    onRegister: (registerIndex, value) => callbacks.onRegister(registerIndex, value),
    turn: () => callbacks.turn(),
  });
  const cpu = (): number => cpuMicros(process.pid) + cpuMicros(echo.pid!);
  /**
   * Runs a test until it calls `stop` with its number of rounds. Returns rounds per second and the
   * CPU time of each.
   */
  const runUntilStopped = async (startTest: (stop: (count: number) => void) => LinkCallbacks) => {
    const [begin, before] = [performance.now(), cpu()];
    const count = await new Promise<number>((stop) => {
      callbacks = startTest(stop);
    });
    return {
      perSecond: (count * 1000) / (performance.now() - begin),
      cpu: (cpu() - before) / count,
    };
  };
  try {
    const warmUp = () => runUntilStopped((stop) => pingPong(link, new Histogram(), ms / 4, stop));
    await warmUp();
    const [rounds, loadedRounds] = [new Histogram(), new Histogram()];
    const round = await runUntilStopped((stop) => pingPong(link, rounds, ms, stop));
    const line = await runUntilStopped((stop) => stream(link, ms, stop));
    await runUntilStopped((stop) => withPayloadLoad(link, pingPong(link, loadedRounds, ms, stop)));
    const measureBesideFlood = async (mode: 'busy' | 'hostile'): Promise<RoundTrip> => {
      const flood = fork(programs.flood, [provider, address, mode]);
      const rounds = new Histogram();
      await warmUp(); // until the third process is connected
      await runUntilStopped((stop) => pingPong(link, rounds, ms, stop));
      flood.disconnect();
      await once(flood, 'exit');
      return percentilesOf(rounds);
    };
    const neighbourMicros = {
      busy: await measureBesideFlood('busy'),
      hostile: await measureBesideFlood('hostile'),
    };
    return {
      provider,
      roundMicros: percentilesOf(rounds),
      loadedMicros: percentilesOf(loadedRounds),
      neighbourMicros,
      linesPerSecond: Math.round(line.perSecond),
      cpuMicros: { round: round.cpu, line: line.cpu },
    };
  } finally {
    echo.disconnect();
    link.close();
    rmSync(folder, { recursive: true });
  }
}

function percentilesOf(times: Histogram): RoundTrip {
  return { p50: times.percentile(0.5) * 1000, p99: times.percentile(0.99) * 1000 };
}

function withPayloadLoad(link: RegisterLink, callbacks: LinkCallbacks): LinkCallbacks {
  const sendBatch = (): void => {
    link.sendBatch();
    link.flush();
  };
  sendBatch();
  return {
    onRegister: (registerIndex, value) => callbacks.onRegister(registerIndex, value),
    turn: sendBatch,
  };
}

/** Sends one register at a time and waits for its echo. */
function pingPong(
  link: RegisterLink,
  rounds: Histogram,
  ms: number,
  stop: (count: number) => void,
) {
  const deadline = performance.now() + ms;
  let count = 0;
  let sentAt = 0;
  const send = (): void => {
    count += 1;
    sentAt = performance.now();
    link.write(0, sentAt);
    link.flush();
  };
  send();
  return {
    onRegister(registerIndex: number): void {
      if (registerIndex !== 0) return;
      const now = performance.now();
      rounds.record(now - sentAt);
      if (now < deadline) send();
      else stop(count);
    },
    turn() {},
  };
}

/** Keeps as many writes in progress as there are registers on the board. */
function stream(link: RegisterLink, ms: number, stop: (count: number) => void): LinkCallbacks {
  const deadline = performance.now() + ms;
  const window = registerCount - 2;
  let sent = 0;
  let received = 0;
  const fill = (): void => {
    for (; sent - received < window; sent += 1) link.write(1 + (sent % window), sent);
    link.flush();
  };
  fill();
  return {
    onRegister(_, count): void {
      received = count;
    },
    turn(): void {
      if (performance.now() < deadline) fill();
      else if (received === sent) stop(sent);
    },
  };
}

function describe(load: number, results: readonly Result[]): string {
  const text = ({ p50, p99 }: RoundTrip): string => `p50 ${p50} µs, p99 ${p99} µs`;
  const paragraphs = results.map((result) => {
    const { provider, roundMicros, loadedMicros, neighbourMicros } = result;
    const { linesPerSecond, cpuMicros } = result;
    const rows = [
      ['round trip', `${text(roundMicros)}; ${cpuMicros.round.toFixed(1)} µs of CPU`],
      ['round trip, with payload', text(loadedMicros)],
      ['round trip, busy peer', text(neighbourMicros.busy)],
      ['round trip, hostile peer', text(neighbourMicros.hostile)],
      ['stream', `${linesPerSecond} a second; ${cpuMicros.line.toFixed(2)} µs of CPU each`],
    ] as const;
    return [provider, ...rows.map(([name, value]) => `  ${name.padEnd(27)}${value}`)].join('\n');
  });
  return [`${describeMachine()}, load average ${load.toFixed(1)}`, ...paragraphs].join('\n');
}

export const linesCommand = new Command('lines')
  .description('measure registers of 64 bytes between two processes: latency and CPU time')
  .option('--duration <seconds>', 'length of each measurement', integerParser(1, 3600), 5)
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim bench lines'))
  .action(bench);
