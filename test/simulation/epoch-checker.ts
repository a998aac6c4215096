/**
 * Any orderer can request a new epoch, as if it had lost its disk, but gets only 16 in a day of true time. A faulty
 * primary can add one by dating the request falsely. That ends its turn, so no more such epochs follow each other than
 * there can be faulty orderers.
 */

/** The parts of a channel config that show who has requested it. */
type ObservedConfig = {
  readonly block: number;
  readonly faultModel: { readonly f: number };
  readonly consenters: readonly {
    readonly id: number;
    readonly lastRestart?: { readonly nonce: Uint8Array; readonly timeMs: number } | undefined;
  }[];
};

export const dayMs = 24 * 60 * 60 * 1000;
const epochsPerDayMax = 16;
/** No correct primary dates a request so long before its epoch begins. */
const falseDateMs = 60_000;

export class EpochChecker {
  readonly #reportViolation: (problem: string) => void;
  readonly #nonces = new Set<string>();
  readonly #counted: { readonly id: number; readonly atMs: number }[] = [];
  #falseDatesInARow = 0;
  #configBlock = 0;

  constructor(reportViolation: (problem: string) => void) {
    this.#reportViolation = reportViolation;
  }

  /** A correct orderer enters the epoch of this config. */
  onEpoch({ block, consenters, faultModel }: ObservedConfig, trueTimeMs: number): void {
    if (block <= this.#configBlock) return;
    this.#configBlock = block;
    for (const { id, lastRestart } of consenters) {
      const nonce = `${id} ${lastRestart?.nonce.join()}`;
      if (lastRestart === undefined || this.#nonces.has(nonce)) continue;
      this.#nonces.add(nonce);
      const hasFalseDate = lastRestart.timeMs < trueTimeMs - falseDateMs;
      this.#falseDatesInARow = hasFalseDate ? this.#falseDatesInARow + 1 : 0;
      if (hasFalseDate && this.#falseDatesInARow <= faultModel.f) continue;
      this.#counted.push({ id, atMs: trueTimeMs });
      const count = this.#counted.filter(
        (each) => each.id === id && each.atMs > trueTimeMs - dayMs,
      ).length;
      if (count > epochsPerDayMax)
        this.#reportViolation(`orderer ${id - 1} got ${count} epochs within a day`);
    }
  }
}
