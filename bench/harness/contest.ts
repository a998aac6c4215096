/**
 * Compares services under loads of requests. Each service and its load processes start and warm up
 * once. Then all keep running, and one at a time has load.
 */
import { type LoadPlans, type LoadProcesses, startLoad } from './load-processes.ts';
import { figuresOf, measureLoad, runLoad, type Timing } from './measure.ts';
import { showProgress } from './report.ts';
import type { Turn } from './request-load.ts';
import { measureInTurns } from './rounds.ts';
import { startClock } from './usage.ts';

export type Service = {
  readonly name: string;
  /** With empty storage. */
  start(): Promise<StartedService>;
};

export type StartedService = {
  readonly pids: readonly number[];
  /** Each of them is a contender. Their plans are for the largest number of clients. */
  readonly loads: readonly { readonly name: string; readonly plans: LoadPlans }[];
  /** Runs each turn of the service, for a fault that lasts only while there is load. */
  runTurn?<T>(turn: () => Promise<T>): Promise<T>;
  close(): Promise<void>;
};

export type ContestOptions = Timing & {
  /** The numbers of concurrent requests, in ascending order. */
  readonly clients: readonly number[];
  readonly rounds: number;
};

type Contender = {
  readonly name: string;
  readonly service: StartedService;
  readonly load: LoadProcesses;
};

export type Figures = Awaited<ReturnType<typeof measureTurn>>;

/** Load before each measurement, as a share of its length: connections open, and queues fill. */
const leadInShare = 0.25;

/**
 * For each contender, the medians with each number of clients, and the first second of its service
 * with the fewest clients. Of contenders that share a service, only the first has a first second.
 */
export async function measureContest(services: readonly Service[], options: ContestOptions) {
  const started: StartedService[] = [];
  const contenders: Contender[] = [];
  const firstSeconds = new Map<Contender, Figures>();
  try {
    for (const { name, start } of services) {
      showProgress(`Starting ${name} …`);
      const service = await start();
      started.push(service);
      for (const [index, { name, plans }] of service.loads.entries()) {
        const contender = { name, service, load: await startLoad(plans) };
        contenders.push(contender);
        if (index > 0) continue;
        const timing = { warmupSeconds: 0, seconds: 1 };
        firstSeconds.set(
          contender,
          await measureTurn(contender, options.clients[0]!, timing, started),
        );
      }
    }
    for (const contender of contenders) await warmUp(contender, options);
    const points = await measurePoints(contenders, started, options);
    return contenders.map((contender) => ({
      service: contender.name,
      firstSecond: firstSeconds.get(contender),
      points: points.get(contender)!,
    }));
  } finally {
    await Promise.all(contenders.map(({ load }) => load.close()));
    await Promise.all(started.map((service) => service.close()));
  }
}

/**
 * With each number of clients, because few and many clients run different code. Contenders that
 * share a service divide its time.
 */
async function warmUp(contender: Contender, { clients, warmupSeconds }: ContestOptions) {
  const seconds = warmupSeconds / (clients.length * contender.service.loads.length);
  for (const count of clients.toReversed()) {
    const phase = `${contender.name}, ${count} clients: warming up`;
    const variant: Turn = { clients: count };
    await inTurn(contender, () => runLoad(contender.load, variant, seconds, phase));
  }
}

/** A round has all numbers of clients, so that a slow minute of the machine bends no curve. */
async function measurePoints(
  contenders: readonly Contender[],
  services: readonly StartedService[],
  { clients, rounds, seconds }: ContestOptions,
) {
  const turns = clients.flatMap((count) =>
    contenders.map((contender) => ({ name: contender.name, contender, count })),
  );
  const timing = { warmupSeconds: leadInShare * seconds, seconds };
  const results = await measureInTurns(turns, rounds, ({ contender, count }) =>
    measureTurn(contender, count, timing, services),
  );
  const pointsOf = (contender: Contender) =>
    results
      .map(({ service, ...figures }, index) => ({ clients: turns[index]!.count, ...figures }))
      .filter((_, index) => turns[index]!.contender === contender);
  return new Map(contenders.map((contender) => [contender, pointsOf(contender)]));
}

async function measureTurn(
  contender: Contender,
  clients: number,
  timing: Timing,
  services: readonly StartedService[],
) {
  const { service, load } = contender;
  const variant: Turn = { clients, seconds: timing.warmupSeconds + timing.seconds };
  const name = `${contender.name}, ${clients} clients`;
  const options = { ...timing, name, pids: service.pids, variant };
  const readResting = startClock(services.flatMap((each) => (each === service ? [] : each.pids)));
  const measurement = await inTurn(contender, () => measureLoad(load, options));
  const figures = figuresOf(measurement);
  const resting = readResting();
  return {
    transactionsPerSecond: figures.perSecond,
    cpuMicrosPerTransaction: figures.cpuMicros,
    loadCpuMicrosPerTransaction: figures.loadCpuMicros,
    busiestThreadMicrosPerTransaction: figures.busiestThreadMicros,
    p50Ms: figures.p50Ms,
    p99Ms: figures.p99Ms,
    /** What the services without load took from this one meanwhile. */
    restingPercentOfCore: resting.cpuMicros / (1e4 * resting.seconds),
  };
}

const inTurn = <T>({ service }: Contender, turn: () => Promise<T>): Promise<T> =>
  service.runTurn?.(turn) ?? turn();
