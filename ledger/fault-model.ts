/**
 * How many consenters may be faulty, in what way, and how many must agree. This is the only place that
 * derives these numbers. Code that has a channel's config reads `ChannelConfig.faultModel`.
 */

export const faultModelNames = ['byzantine', 'hybrid', 'crash'] as const;

/**
 * `byzantine`: a faulty consenter may do anything. `hybrid`: so may its orderer, but not its trusted
 * counter. `crash`: it may only stop.
 */
export type FaultModelName = (typeof faultModelNames)[number];

export type FaultModel = {
  readonly name: FaultModelName;
  /** The number of consenters. */
  readonly n: number;
  /** The maximum number of faulty consenters. Among f + 1, at least one works. */
  readonly f: number;
  /** The maximum number of Byzantine ones among the f. Among b + 1, at least one tells the truth. */
  readonly b: number;
  /** The number of consenters whose votes decide a sequence, and whose signatures certify a block. */
  readonly quorum: number;
};

/**
 * The numbers for n consenters. In `hybrid` and `crash` no consenter can vote twice, so it suffices
 * that any two quorums share one: a majority decides, and a minority may be faulty. Call this only where
 * there is no config: for a list of URLs, or for consenters that an update proposes.
 */
export function faultModelOf(name: FaultModelName, n: number): FaultModel {
  if (name === 'byzantine') return byzantineFaultModel(n);
  const f = Math.floor((n - 1) / 2);
  return { name, n, f, b: name === 'hybrid' ? f : 0, quorum: Math.floor(n / 2) + 1 };
}

/**
 * Fewer than a third of n consenters may be faulty, and any two quorums share a correct one. The
 * quorum is 2f + 1 for n = 3f + 1, and the same that Fabric's peers require for any n.
 */
export function byzantineFaultModel(n: number): FaultModel {
  const f = Math.floor((n - 1) / 3);
  return { name: 'byzantine', n, f, b: f, quorum: Math.ceil((n + f + 1) / 2) };
}

/**
 * How many of the consenters that answer a question may lie, if `silentCount` others do not answer. In
 * `hybrid` the silent ones have to count as the faulty ones, or too few answers would be left to believe any.
 * They may only be slow, so use this only where a lie that is believed costs no more than a wait or an error.
 */
export function liarsMax({ name, b }: FaultModel, silentCount: number): number {
  return name === 'hybrid' ? Math.max(0, b - silentCount) : b;
}

/** What a channel tolerates, in sentences for the status, the dashboard and `verify`. */
export function describeTolerance({ name, n, f }: Pick<FaultModel, 'name' | 'n' | 'f'>): string {
  if (f < 1) return `With ${n} ${n === 1 ? 'orderer' : 'orderers'}, it tolerates no faulty one.`;
  const faulty = `It tolerates ${f} of ${n} orderers that`;
  const [crash, are] = f === 1 ? ['crashes', 'is'] : ['crash', 'are'];
  switch (name) {
    case 'byzantine':
      return `${faulty} ${crash} or ${are} Byzantine.`;
    case 'hybrid':
      return `${faulty} ${crash} or ${are} Byzantine, if all trusted counters are sound. A counter protects against a subverted orderer, but not against root or the operator of its machine.`;
    case 'crash':
      return `${faulty} ${crash}, but no Byzantine one: every orderer is trusted.`;
    default:
      return name satisfies never;
  }
}
