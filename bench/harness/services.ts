/**
 * The services of a comparison. Each of them and its load processes start and warm up once. Then all keep
 * running, because a suspended one would change its leader, and one at a time has load. So their ledgers
 * are on the disk together: with long lists, that is several gigabytes for each.
 */
import { type LoadPlans, type LoadProcesses, startLoad } from './load-processes.ts';
import { figuresOf, type LoadFigures, measureLoad, runLoad, type Timing } from './measure.ts';
import { showProgress } from './report.ts';
import type { Entry } from './rounds.ts';

export type Service<Started extends StartedService = StartedService> = {
  readonly name: string;
  /** With empty storage. */
  start(): Promise<Started>;
};

export type StartedService = {
  readonly pids: readonly number[];
  readonly plans: LoadPlans;
  /** Runs each turn of the service, for a fault that lasts only while there is load. */
  runTurn?<T>(turn: () => Promise<T>): Promise<T>;
  close(): Promise<void>;
};

/** A running service with its load processes. */
export type Target = Pick<StartedService, 'pids' | 'runTurn'> & {
  readonly name: string;
  readonly load: LoadProcesses;
};

/** Starts one service after the other, calls `use`, and closes them. `onStarted` delays the next start. */
export async function withServices<Started extends StartedService, T>(
  services: readonly Service<Started>[],
  use: (targets: readonly (Started & Target)[]) => Promise<T>,
  onStarted?: (service: Service, target: Target) => Promise<void>,
): Promise<T> {
  const started: Started[] = [];
  const targets: (Started & Target)[] = [];
  try {
    for (const service of services) {
      const { name, start } = service;
      showProgress(`Starting ${name} …`);
      const running = await start();
      started.push(running);
      const target = { ...running, name, load: await startLoad(running.plans) };
      targets.push(target);
      await onStarted?.(service, target);
    }
    return await use(targets);
  } finally {
    await Promise.all(targets.map(({ load }) => load.close()));
    await Promise.all(started.map((service) => service.close()));
  }
}

/** The load before each measurement of this length, during which connections open and queues fill. */
export const leadInSecondsOf = (seconds: number): number => seconds / 4;

/**
 * The entry for one load at one service. `variant` selects the load. For a measurement, it also gets the
 * `seconds` for which requests are to be prepared in advance.
 */
export function loadEntry(
  { name: service, pids, load, runTurn = (turn) => turn() }: Target,
  label: string,
  variant: object,
  { warmupSeconds, seconds }: Timing,
  leadInSeconds = leadInSecondsOf(seconds),
): Entry<LoadFigures> {
  const name = `${service}, ${label}`;
  const prepared = { ...variant, seconds: leadInSeconds + seconds };
  const options = { name, pids, variant: prepared, warmupSeconds: leadInSeconds, seconds };
  return {
    name,
    warmUp: () => runTurn(() => runLoad(load, variant, warmupSeconds, `${name}: warming up`)),
    measure: async () => figuresOf(await runTurn(() => measureLoad(load, options))),
  };
}
