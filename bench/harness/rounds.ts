/** Measures services in turns, because the speed of a machine changes from minute to minute. */
import { showProgress } from './report.ts';

/** One of the measurements that make a round. */
export type Entry<Figures> = {
  readonly name: string;
  warmUp?(): Promise<void>;
  measure(): Promise<Figures>;
};

/**
 * Returns the medians and the rounds of each entry. All entries warm up before the first is measured,
 * because otherwise the earlier ones would pay for compiling the code that all use. Every second round
 * runs backwards, so that a steady change of the machine's speed affects all entries alike.
 */
export async function measureInTurns<Figures>(
  entries: readonly Entry<Figures>[],
  roundCount: number,
) {
  for (const entry of entries.toReversed()) await entry.warmUp?.();
  const results = entries.map((entry) => ({ entry, rounds: [] as Figures[] }));
  for (let round = 1; round <= roundCount; round++) {
    for (const { entry, rounds } of round % 2 === 1 ? results : results.toReversed()) {
      showProgress(`Round ${round} of ${roundCount}: ${entry.name} …`);
      rounds.push(await entry.measure());
    }
  }
  return results.map(({ rounds }) => ({ ...medianOf(rounds), rounds }));
}

/** For each member of the figures, the entry that measures it at a service. */
export type Parts<Service, Figures> = {
  readonly [Name in keyof Figures]: (service: Service) => Entry<Figures[Name]>;
};

/**
 * As `measureInTurns`, for figures that take several measurements. All services have their turn with one part
 * before the next part begins, so that the figures that are compared are measured one after the other.
 */
export async function measurePartsInTurns<Service extends { readonly name: string }, Figures>(
  services: readonly Service[],
  roundCount: number,
  parts: Parts<Service, Figures>,
) {
  const names = Object.keys(parts) as (keyof Figures)[];
  const entries = names.flatMap((name) => services.map((service) => parts[name](service)));
  const results = await measureInTurns(entries, roundCount);
  return services.map((service, index) => {
    const own = results.filter((_, entry) => entry % services.length === index);
    const rounds = Array.from({ length: roundCount }, (_, round) => {
      const members = names.map((name, part) => [name, own[part]!.rounds[round]]);
      return Object.fromEntries(members) as Figures;
    });
    return { service: service.name, ...medianOf(rounds), rounds };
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
