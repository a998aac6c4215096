/**
 * What a liar orders by itself, as data. Mutations only change what a correct channel sends, so they never make more
 * sequences than the clients cause. A plan is a random loop of steps, which `own-order.ts` repeats at a high rate. A
 * step says from which sources a proposal takes its references, and knows no weakness of any protocol.
 */
import type { SeededRandom } from '../../support/seeded-random.ts';

export const sources = [
  /** No reference. */
  'nothing',
  /** A new batch of the liar with one envelope, or as many full ones as fit into a block. */
  'own batch',
  'own block',
  /** A new batch of the liar with envelopes that wait in the batches of others, or with one that is in the chain. */
  'copy',
  'repetition',
  /** The batches that wait to be ordered, with the lowest or the highest number first. */
  'waiting',
  'waiting, reversed',
  /** Only the first waiting batch of each origin. */
  'waiting, first',
  /** A reference that has taken effect before, as it was or with other fields. */
  'obsolete',
  'invented',
] as const;

export type Source = (typeof sources)[number];

const floodSources: readonly Source[] = [
  'own block',
  'own block',
  'own block',
  'own batch',
  'copy',
  'repetition',
  'obsolete',
];

export type OrderStep = {
  /** The step makes this many sequences. */
  readonly count: number;
  readonly source: Source;
  /** What the others get in the same place, if one backup after the other is misled with `source`. */
  readonly forOthers?: Source | undefined;
};

export type OrderPlan = {
  readonly ordererId: number;
  readonly fromMs: number;
  /** After this many sequences, or steps as a backup, the liar leaves the order to its channel. */
  readonly sequencesMax: number;
  readonly steps: readonly OrderStep[];
  /** In each interval it begins up to `burst` sequences, as long as at most `depth` are undecided. */
  readonly intervalMs: number;
  readonly burst: number;
  readonly depth: number;
  /**
   * The liar reads the timers of the correct orderers, and orders the waiting batches when f+1 of them have reached this share
   * of the view timeout. So whatever stops a timer shows as a long wait.
   */
  readonly patience: number;
  /** What it orders then. Default: `waiting`. */
  readonly lastResort?: Source | undefined;
  /** If present, its last vote leaves this long before the next tick of each receiver. */
  readonly voteLeadMs?: number | undefined;
  /** This orderer gets none of its proposals and batches. */
  readonly leftOutId?: number | undefined;
  /** True if its batches claim that it has searched no block for their envelopes. */
  readonly hasSearchedNothing?: boolean | undefined;
};

export type PlanScope = {
  readonly ordererId: number;
  readonly n: number;
  readonly window: number;
  readonly fromMs: number;
};

export function drawOrderPlan(random: SeededRandom, scope: PlanScope): OrderPlan {
  const { ordererId, n, window, fromMs } = scope;
  const counts = [1, 1, 1, 2, n - 1, window / 2, window + 2, 2 * window];
  // A lie that must be kept up is rarely drawn step by step. So one plan in three mostly orders waiting batches, and
  // misleads whenever it does. One in three orders them only as its last resort, and fills the time before with its own.
  const habit = random.pick(['none', 'misleading', 'flooding'] as const);
  const isFlooding = habit === 'flooding';
  const drawStep = (): OrderStep => {
    const count = random.pick(counts);
    if (isFlooding) return { count, source: random.pick(floodSources) };
    const source =
      habit === 'misleading' && random.chance(0.6)
        ? 'waiting'
        : random.pick([...sources, 'own block', 'waiting', 'waiting'] as const);
    const isWaiting = source.startsWith('waiting');
    if (isWaiting && habit === 'misleading') return { count, source, forOthers: 'nothing' };
    const isMisleading = random.chance(isWaiting ? 0.3 : 0.1);
    const forOthers = random.chance(0.5) ? 'nothing' : random.pick(sources);
    return { count, source, forOthers: isMisleading ? forOthers : undefined };
  };
  const intervalsMs = isFlooding ? [1, 1, 1, 3] : [1, 1, 3, 10, 30];
  // Timers see the order only at ticks. So most other plans work in rounds from one tick to the next.
  const pace =
    !isFlooding && random.chance(0.6)
      ? {
          intervalMs: 10,
          burst: random.pick([1, n - 1, n - 1]),
          voteLeadMs: random.between(0.7, 1.5),
        }
      : { intervalMs: random.pick(intervalsMs), burst: random.pick([1, n - 1, 16]) };
  return {
    ordererId,
    fromMs,
    sequencesMax: 600,
    steps: Array.from({ length: random.pick([1, 1, 2, 3, 4]) }, drawStep),
    ...pace,
    depth: random.pick([n - 1, 16, window]),
    patience: random.pick(isFlooding ? [0.3, 0.6, 0.7] : [0.3, 0.6, 0.7, 2]),
    leftOutId: random.chance(0.25) ? (ordererId + 1 + random.below(n - 1)) % n : undefined,
    hasSearchedNothing: random.chance(0.15),
    lastResort: random.chance(0.3) ? 'waiting, first' : undefined,
  };
}
