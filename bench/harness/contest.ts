/**
 * Compares services. The speed of a machine changes from minute to minute, so measuring one service after
 * the other would compare the minutes. They take short turns instead, and each figure is the median of the rounds.
 */
import type { LoadPlans } from './load.ts';
import { type LoadProcesses, startLoad } from './load-processes.ts';
import { figuresOf, type LoadFigures, measureLoad, runLoad } from './measure.ts';
import { showProgress } from './report.ts';

/** One measurement in each round, at which these contenders take turns. */
export type Part<Contender, Figures> = {
  readonly name: string;
  readonly contenders: readonly Contender[];
  readonly warmUp?: ((contender: Contender, seconds: number) => Promise<unknown>) | undefined;
  measure(contender: Contender): Promise<Figures>;
};

/** The medians of one contender, and its figures in each round. */
type Result<Figures> = Figures & { readonly service: string; readonly rounds: Figures[] };

/**
 * Returns the results by part, and then by contender.
 *
 * - All warm up before the first is measured. Otherwise the earlier ones would pay for compiling the code that all use.
 * - Each service has the same warm-up. The turns at one service divide it, because each runs other code.
 * - All contenders have their turn with one part before the next part begins, so the figures that are compared are neighbours in time.
 * - Every second round runs backwards, so that a steady change of the machine's speed affects all alike.
 */
export async function measureContest<Contender extends Partial<Target> & { name: string }, Figures>(
  parts: readonly Part<Contender, Figures>[],
  roundCount: number,
  warmupSeconds = 0,
): Promise<Result<Figures>[][]> {
  const turnsByPart = parts.map((part) =>
    part.contenders.map((contender) => ({ part, contender, rounds: [] as Figures[] })),
  );
  const turns = turnsByPart.flat();
  const warmUps = turns.filter(({ part }) => part.warmUp);
  for (const { part, contender } of warmUps.toReversed()) {
    showProgress(`${contender.name}, ${part.name}: warming up …`);
    const atSameService = warmUps.filter((other) => other.contender.load === contender.load);
    await part.warmUp!(contender, warmupSeconds / atSameService.length);
  }
  for (let round = 1; round <= roundCount; round++) {
    for (const { part, contender, rounds } of round % 2 === 1 ? turns : turns.toReversed()) {
      showProgress(`Round ${round} of ${roundCount}: ${contender.name}, ${part.name} …`);
      rounds.push(await part.measure(contender));
    }
  }
  return turnsByPart.map((ofPart) =>
    ofPart.map(({ contender, rounds }) => ({
      service: contender.name,
      ...medianOf(rounds),
      rounds,
    })),
  );
}

/** One result for each contender, with a member for each part. All parts must have the same contenders. */
export function joinParts<Figures>(
  parts: readonly { readonly name: string }[],
  results: readonly Result<object>[][],
): Result<Figures>[] {
  return results[0]!.map((first, contender) => {
    const rounds = first.rounds.map((_, round) => {
      const members = parts.map(({ name }, part) => [
        name,
        results[part]![contender]!.rounds[round],
      ]);
      return Object.fromEntries(members) as Figures;
    });
    return { service: first.service, ...medianOf(rounds), rounds };
  });
}

/** The median of numbers. Of objects, it is an object with the median of each member. */
export function medianOf<T>(values: readonly T[]): T {
  if (typeof values[0] === 'number') {
    const sorted = values.map(Number).sort((a, b) => a - b);
    const middle = (sorted.length - 1) / 2;
    return ((sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2) as T;
  }
  const names = Object.keys(values[0] ?? {}) as (keyof T)[];
  const members = names.map((name) => [name, medianOf(values.map((each) => each[name]))]);
  return Object.fromEntries(members);
}

export type Service<Started = StartedService> = {
  readonly name: string;
  /** With empty storage. Services that have the same function here are started once, and share their processes. */
  start(): Promise<Started>;
  /** The members of a load's variant in which such services differ. */
  readonly variant?: object;
};

type StartedService = {
  readonly pids: readonly number[];
  readonly plans: LoadPlans;
  /** Runs each turn of the service, for a fault that lasts only while there is load. */
  runTurn?<T>(turn: () => Promise<T>): Promise<T>;
  close(): Promise<void>;
};

/** A running service with its load processes. */
export type Target = Omit<Service, 'start'> &
  Pick<StartedService, 'pids' | 'runTurn'> & { readonly load: LoadProcesses };

/**
 * Starts one service after the other, calls `use`, and closes them. `onStarted` gets those that run so far,
 * the new one last, and delays the next start.
 *
 * All services keep running while one has load, because a suspended one would change its leader. So their
 * ledgers are on the disk together: with long lists, that is several gigabytes for each.
 */
export async function withServices<Started extends StartedService, T>(
  services: readonly Service<Started>[],
  use: (targets: readonly (Started & Target)[]) => Promise<T>,
  onStarted?: (targets: readonly Target[]) => Promise<void>,
): Promise<T> {
  const started: Started[] = [];
  const targets: (Started & Target)[] = [];
  try {
    for (const service of services) {
      const shared = targets[services.findIndex(({ start }) => start === service.start)];
      if (shared !== undefined) {
        targets.push({ ...shared, ...service });
        continue;
      }
      showProgress(`Starting ${service.name} …`);
      const running = await service.start();
      started.push(running);
      targets.push({ ...running, ...service, load: await startLoad(running.plans) });
      await onStarted?.(targets);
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
 * The part that measures one load for `seconds`. `variant` selects the load. For a measurement, it also gets
 * the time for which requests are to be prepared in advance.
 */
export function loadPart<Contender extends Target>(
  contenders: readonly Contender[],
  name: string,
  variant: object,
  seconds: number,
  leadInSeconds = leadInSecondsOf(seconds),
): Part<Contender, LoadFigures> {
  return {
    name,
    contenders,
    warmUp({ load, runTurn = (turn) => turn(), ...target }, warmupSeconds) {
      const phase = `${target.name}, ${name}: warming up`;
      return runTurn(() => runLoad(load, { ...target.variant, ...variant }, warmupSeconds, phase));
    },
    async measure({ load, pids, runTurn = (turn) => turn(), ...target }) {
      const options = {
        name: `${target.name}, ${name}`,
        pids,
        variant: { ...target.variant, ...variant, seconds: leadInSeconds + seconds },
        warmupSeconds: leadInSeconds,
        seconds,
      };
      return figuresOf(await runTurn(() => measureLoad(load, options)));
    },
  };
}
