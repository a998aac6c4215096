/**
 * How many consenters may be faulty, and how many must agree. This is the only place that derives
 * these numbers. Code that has a channel's config reads `ChannelConfig.faultModel`.
 */

export type FaultModel = {
  /** The number of consenters. */
  readonly n: number;
  /** The maximum number of faulty consenters. Among f + 1, at least one is correct. */
  readonly f: number;
  /** The number of consenters whose votes decide a sequence, and whose signatures certify a block. */
  readonly quorum: number;
};

/**
 * Fewer than a third of n consenters may be faulty, and any two quorums share a correct one. The
 * quorum is 2f + 1 for n = 3f + 1, and the same that Fabric's peers require for any n. Call this only
 * where there is no config: for a list of URLs, or for consenters that an update proposes.
 */
export function byzantineFaultModel(n: number): FaultModel {
  const f = Math.floor((n - 1) / 3);
  return { n, f, quorum: Math.ceil((n + f + 1) / 2) };
}
