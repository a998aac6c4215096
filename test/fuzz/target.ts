/** What a file in `targets/` exports as `target`. The name of the file is the name of the target. */
import type { SeededRandom } from '../support/seeded-random.ts';

export type Target = {
  /**
   * A valid or nearly valid input. Some must be large and repetitive: work that is not linear shows
   * only there. The fuzzer changes every other input at random.
   */
  readonly generate: (random: SeededRandom) => Uint8Array;
  /** Passes the input to the parser. Throws if a property does not hold, such as a bound on memory. */
  readonly run: (input: Buffer, random: SeededRandom) => void | Promise<void>;
  /** Steps (`steps.ts`) that each byte of the input may cost. */
  readonly stepsPerByteMax: number;
  /** Steps that any input may cost besides. */
  readonly stepsFixedMax: number;
};
