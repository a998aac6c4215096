/** The tables of `verbatim bench report` about starts: the first transactions, and the time of commands. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findContenders, type Run } from './contenders.ts';
import { loadPart, measureContest, type Service, withServices } from './harness/contest.ts';
import { Histogram } from './harness/histogram.ts';
import { formatNumber, formatRatio } from './harness/report.ts';
import { environmentWithout } from './harness/servers.ts';
import type { ContenderOptions } from './options.ts';
import { type Content, loadHeader, loadRows } from './report-rows.ts';
import { ownBuild } from './rest/build.ts';
import { createBenchNetwork, startBenchNetwork } from './rest/network.ts';

const lightRate = 20;
/** The light load runs once, for this multiple of the duration of other measurements. */
const lightDurations = 10;
const commandRunsPerRound = 5;

/** Each measurement gets a new service, which has had no load before. */
export async function measureColdStarts(
  run: Run,
  others: ContenderOptions,
  { duration, rounds }: { readonly duration: number; readonly rounds: number },
): Promise<Content> {
  const measureRows = async (name: string, rate: number | null, seconds: number, times: number) => {
    const contenders = await findContenders({ ...run, connections: 1, rate }, others);
    const measure = (service: Service) =>
      withServices([service], ([target]) =>
        loadPart([target!], name, { clients: 1 }, seconds, 0).measure(target!),
      );
    const [results] = await measureContest([{ name, contenders, measure }], times);
    return loadRows(name, results!, (figures) => figures);
  };
  const lightSeconds = lightDurations * duration;
  const lightLabel = `${lightRate} per second, in the first ${formatNumber(lightSeconds, 3)} s`;
  const rows = [
    ...(await measureRows('one client, in the first second', null, 1, rounds)),
    ...(await measureRows(lightLabel, lightRate, lightSeconds, 1)),
  ];
  return { header: loadHeader, rows };
}

/** The time of whole processes, beside that of Node with an empty program. */
export async function measureCommands(run: Run, rounds: number): Promise<Content> {
  const times = [
    ...(await timeCommands(run, rounds * commandRunsPerRound)),
    { label: `start of ${run.orderers} orderers, until ready`, ms: await timeStarts(run, rounds) },
  ];
  const nodeMs = times[0]!.ms.percentile(0.5);
  const rows = times.map(({ label, ms }) => [
    label,
    ...[ms.percentile(0.5), ms.mean(), ms.percentile(0.99)].map((each) => formatNumber(each, 3)),
    formatRatio(ms.percentile(0.5), nodeMs),
  ]);
  return { header: ['command', 'p50, ms', 'mean, ms', 'p99, ms', 'p50, times Node'], rows };
}

async function timeCommands(run: Run, times: number) {
  // An image has only the compiled executable.
  const installed = join(ownBuild.folder, 'deploy/verbatim.mjs');
  const verbatim = existsSync(installed) ? installed : ownBuild.commandLine;
  const commands = [
    { label: '`node -e 0`', args: ['-e', '0'] },
    { label: '`verbatim --version`', args: [verbatim, '--version'] },
    { label: '`verbatim submit`', args: [verbatim, 'submit'] },
  ].map((command) => ({ ...command, ms: new Histogram() }));
  const { network, close } = await startBenchNetwork(run);
  // With further CAs, Node itself takes three times as long to start, which would flatter the commands.
  const inherited = environmentWithout(/^(VERBATIM_|NODE_EXTRA_CA_CERTS$)/);
  const env = { ...inherited, VERBATIM_HOME: network.home };
  try {
    for (let time = 0; time < times; time++) {
      for (const { args, ms } of commands) {
        const startMs = performance.now();
        const running = promisify(execFile)(process.execPath, args, { env });
        running.child.stdin?.on('error', () => {}).end('hello'); // only `submit` reads its input
        await running;
        ms.record(performance.now() - startMs);
      }
    }
  } finally {
    await close();
  }
  return commands;
}

async function timeStarts(run: Run, times: number): Promise<Histogram> {
  const ms = new Histogram();
  for (let time = 0; time < times; time++) {
    const { start, close } = await createBenchNetwork(run);
    try {
      const startMs = performance.now();
      await start();
      ms.record(performance.now() - startMs);
    } finally {
      await close();
    }
  }
  return ms;
}
