/** Measures services several times, and takes the medians of their figures. */

/**
 * One service runs at a time. Every second round runs backwards, so that a steady change of the
 * machine's speed affects all services alike.
 */
export async function measureRounds<Service, Figures>(
  services: readonly Service[],
  rounds: number,
  measure: (service: Service, round: number) => Promise<Figures>,
): Promise<{ readonly service: Service; readonly measured: Figures[] }[]> {
  const results = services.map((service) => ({ service, measured: [] as Figures[] }));
  for (let round = 1; round <= rounds; round++) {
    for (const { service, measured } of round % 2 === 1 ? results : [...results].reverse())
      measured.push(await measure(service, round));
  }
  return results;
}

/** The median of each member. */
export function mediansOf<T extends object>(figures: readonly T[]): T {
  const names = Object.keys(figures[0] ?? {}) as (keyof T)[];
  const entries = names.map((name) => [name, median(figures.map((each) => Number(each[name])))]);
  return Object.fromEntries(entries);
}

/** To three significant digits: more would suggest a precision that the measurement does not have. */
function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  const value = (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2;
  return Number(value.toPrecision(3));
}
