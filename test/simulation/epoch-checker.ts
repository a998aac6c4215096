/**
 * Any orderer can request a new epoch, as if it had lost its disk, but gets fewer than twenty a day. The day is
 * one of true time: a faulty primary can choose the time in a block.
 */

/** The parts of a channel config that show who has requested it. */
type ObservedConfig = {
  readonly block: number;
  readonly consenters: readonly {
    readonly id: number;
    readonly lastRestart?: { readonly nonce: Uint8Array } | undefined;
  }[];
};

export const dayMs = 24 * 60 * 60 * 1000;
const epochsPerDayMax = 19;

export class EpochChecker {
  readonly #reportViolation: (problem: string) => void;
  /** By consenter, and by the nonce of its request: when the epoch began. */
  readonly #grantedAtMs = new Map<number, Map<string, number>>();
  #configBlock = 0;

  constructor(reportViolation: (problem: string) => void) {
    this.#reportViolation = reportViolation;
  }

  /** A correct orderer enters the epoch of this config. */
  onEpoch({ block, consenters }: ObservedConfig, trueTimeMs: number): void {
    if (block <= this.#configBlock) return;
    this.#configBlock = block;
    for (const { id, lastRestart } of consenters) {
      const granted = this.#grantedAtMs.get(id) ?? new Map<string, number>();
      const nonce = lastRestart && Buffer.from(lastRestart.nonce).toString('hex');
      if (nonce === undefined || granted.has(nonce)) continue;
      this.#grantedAtMs.set(id, granted.set(nonce, trueTimeMs));
      const count = [...granted.values()].filter((ms) => ms > trueTimeMs - dayMs).length;
      if (count > epochsPerDayMax)
        this.#reportViolation(`orderer ${id - 1} got ${count} epochs within a day`);
    }
  }
}
