/** Compares services under loads of requests: in their first second, and warm. */
import type { LoadFigures, Timing } from './measure.ts';
import type { Turn } from './request-load.ts';
import { type Entry, measureInTurns } from './rounds.ts';
import { loadEntry, type Service, type Target, withServices } from './services.ts';
import { startClock } from './usage.ts';

/** One load at one service. Several contenders may share a service. */
export type Contender = { readonly name: string; readonly service: Service; readonly turn: Turn };

const coldSecond: Timing = { warmupSeconds: 0, seconds: 1 };

export type Figures = Awaited<ReturnType<typeof measureTurn>>;

/**
 * Returns the medians of each contender. The first contender of a service also has the first second after
 * its start, as one sample. The contenders of a service divide its warm-up, because each load runs other code.
 */
export function measureContest(contenders: readonly Contender[], timing: Timing, rounds: number) {
  const services = [...new Set(contenders.map(({ service }) => service))];
  const contendersOf = (service: Service) => contenders.filter((each) => each.service === service);
  /** The services that have started so far. */
  const targets = new Map<Service, Target>();
  const firstSeconds = new Map<Contender, Figures>();

  const measureFirstSecond = async (service: Service, target: Target): Promise<void> => {
    targets.set(service, target);
    const first = contendersOf(service)[0]!;
    const entry = loadEntry(target, 'first second', first.turn, coldSecond, 0);
    firstSeconds.set(first, await measureTurn(entry, target, [...targets.values()]));
  };

  const measureWarm = async () => {
    const entries = contenders.map(({ name, service, turn }) => {
      const target = targets.get(service)!;
      const warmupSeconds = timing.warmupSeconds / contendersOf(service).length;
      const label = `${turn.clients} clients`;
      const entry = loadEntry({ ...target, name }, label, turn, { ...timing, warmupSeconds });
      return { ...entry, measure: () => measureTurn(entry, target, [...targets.values()]) };
    });
    // The results have the order of the entries, which is that of the contenders.
    const results = await measureInTurns(entries, rounds);
    return contenders.map((contender, index) => ({
      service: contender.name,
      clients: contender.turn.clients,
      ...results[index]!,
      firstSecond: firstSeconds.get(contender),
    }));
  };

  return withServices(services, measureWarm, measureFirstSecond);
}

async function measureTurn(entry: Entry<LoadFigures>, target: Target, all: readonly Target[]) {
  const readResting = startClock(all.flatMap((each) => (each === target ? [] : each.pids)));
  const figures = await entry.measure();
  const resting = readResting();
  return {
    transactionsPerSecond: figures.perSecond,
    cpuMicrosPerTransaction: figures.cpuMicros,
    loadCpuMicrosPerTransaction: figures.loadCpuMicros,
    busiestThreadMicrosPerTransaction: figures.busiestThreadMicros,
    p50Ms: figures.p50Ms,
    meanMs: figures.meanMs,
    p99Ms: figures.p99Ms,
    residentMiB: figures.residentMiB,
    /** What the services without load took from this one meanwhile. */
    restingPercentOfCore: resting.cpuMicros / (1e4 * resting.seconds),
  };
}
