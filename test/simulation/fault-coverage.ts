/** Finds events that a batch of runs was expected to exercise and that never occurred. */
import type { RunResult } from './simulate.ts';

/** An event that fewer runs than this enabled may be missing by chance. */
const runsPerEventMin = 20;

export class FaultCoverage {
  readonly #required: readonly string[];
  #runs = 0;
  readonly #enabled = new Map<string, number>();
  readonly #occurred = new Set<string>();

  /** `required`: events that must occur in every such batch, whatever its seeds draw. */
  constructor(required: readonly string[]) {
    this.#required = required;
  }

  add({ enabledEvents, eventCounts }: RunResult): void {
    this.#runs++;
    for (const event of enabledEvents)
      this.#enabled.set(event, (this.#enabled.get(event) ?? 0) + 1);
    for (const event of eventCounts.keys()) this.#occurred.add(event);
  }

  missingEvents(): string[] {
    const expected = new Map([
      ...this.#enabled,
      ...this.#required.map((event) => [event, this.#runs] as const),
    ]);
    return [...expected]
      .filter(([event, runs]) => runs >= runsPerEventMin && !this.#occurred.has(event))
      .map(([event]) => event)
      .sort();
  }
}
