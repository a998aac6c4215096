/** Some runs of one part, as a worker process executes them. */
import { SeededRandom } from '../../support/seeded-random.ts';
import { type Family, families, Part } from './part.ts';

export type Slice = {
  readonly part: string;
  /** The numbers in [from, to), as far as the part has them. */
  readonly from: number;
  readonly to: number;
  readonly seed: number;
  readonly orderers?: number;
  readonly family?: Family;
  readonly pairs?: boolean;
  readonly trace?: boolean;
};

export type FailedRun = {
  readonly number: number;
  readonly plan: string;
  readonly failure: string;
};

export type SliceResult = {
  /** The number of runs in the part. */
  readonly size: number;
  readonly covered: number;
  readonly equivalent: number;
  readonly failed: readonly FailedRun[];
};

/** Only the last part stays open, because its recordings keep their clusters in memory. */
let opened: Awaited<ReturnType<typeof open>> | undefined;

const keyOf = ({ part, orderers, family, pairs }: Slice): string =>
  [part, orderers, family, pairs].join();

async function open(slice: Slice) {
  const { orderers, family, pairs } = slice;
  const part = await Part.open(slice.part, orderers);
  const singles = pairs ? undefined : part.singles(family === undefined ? families : [family]);
  return { key: keyOf(slice), part, singles };
}

export async function runSlice(slice: Slice): Promise<SliceResult> {
  const { from, to, trace } = slice;
  // With one seed for all, each part would begin with the same choices.
  const seed = new SeededRandom(BigInt(slice.seed), slice.part).below(2 ** 32);
  if (opened?.key !== keyOf(slice)) opened = await open(slice);
  const { part, singles } = opened;
  const size = singles?.size ?? Number.POSITIVE_INFINITY;
  const result = { size, covered: 0, equivalent: 0, failed: [] as FailedRun[] };
  for (let number = from; number < Math.min(to, size); number++) {
    const plan = singles?.at(number, seed) ?? part.drawPair(number, seed);
    if (trace) console.log(`run ${number}: ${part.describe(plan)}`);
    const outcome = await part.run(plan, trace ? console.log : undefined);
    result.covered++;
    if (outcome.kind === 'equivalent') result.equivalent++;
    if (outcome.kind !== 'failed') continue;
    result.failed.push({ number, plan: part.describe(plan), failure: outcome.failure });
  }
  return result;
}
