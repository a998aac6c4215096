/** The seeds of a test of random updates. The environment can name others. */
export function seeds(usualCount: number): number[] {
  const first = Number(process.env['UPDATE_FIRST_SEED'] ?? 0);
  const length = Number(process.env['UPDATE_SEEDS'] ?? usualCount);
  return Array.from({ length }, (_, index) => first + index);
}
