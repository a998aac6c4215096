/** Measures services in turns, because the speed of a machine changes from minute to minute. */
import { showProgress } from './report.ts';

/**
 * Returns the medians and the rounds of each service. One service has load at a time. Every second round
 * runs backwards, so that a steady change of the machine's speed affects all services alike.
 */
export async function measureInTurns<Service extends { readonly name: string }, Figures>(
  services: readonly Service[],
  roundCount: number,
  measure: (service: Service) => Promise<Figures>,
) {
  const results = services.map((service) => ({ service, rounds: [] as Figures[] }));
  for (let round = 1; round <= roundCount; round++) {
    for (const { service, rounds } of round % 2 === 1 ? results : results.toReversed()) {
      showProgress(`Round ${round} of ${roundCount}: ${service.name} …`);
      rounds.push(await measure(service));
    }
  }
  return results.map(({ service, rounds }) => ({
    service: service.name,
    ...medianOf(rounds),
    rounds,
  }));
}

/**
 * As `measureInTurns`, for figures that take several measurements. All services have their turn with one part
 * before the next part begins, so that the figures that are compared are measured one after the other.
 */
export async function measurePartsInTurns<Service extends { readonly name: string }, Figures>(
  services: readonly Service[],
  roundCount: number,
  parts: readonly ((service: Service) => Promise<object>)[],
) {
  const turns = parts.flatMap((part) =>
    services.map((service) => ({ name: service.name, service, part })),
  );
  const results = await measureInTurns(turns, roundCount, ({ service, part }) => part(service));
  return services.map((service) => {
    const own = results.filter((_, index) => turns[index]!.service === service);
    const rounds = Array.from(
      { length: roundCount },
      (_, round): Figures => Object.assign({}, ...own.map((result) => result.rounds[round])),
    );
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
