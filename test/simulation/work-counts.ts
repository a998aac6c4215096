/** Counts what the orderers of a simulated cluster do, all together. `budgets.test.ts` limits it. */

export const workKinds = [
  'turns',
  // Messages, once for each receiver.
  'batches',
  /** Records in the proposal ring. The two-phase protocol sends its votes there, too. */
  'proposals',
  'registers',
  'frames',
  /** Flushes that reach a peer with new data for which it is woken. */
  'wakeups',
  /** Durable writes and syncs of files: nearly all are the journal's. */
  'fileWrites',
  /** Writes of blocks to the ledger's database. */
  'ledgerWrites',
  'blockSignatures',
  /** Of batches, checkpoints and view changes. */
  'otherSignatures',
  'verifications',
  /** Calls of trusted counters, and what these do for them. */
  'counterCalls',
  'counterWrites',
  'counterSignatures',
  'counterVerifications',
] as const;

export type WorkKind = (typeof workKinds)[number];
export type WorkCounts = Record<WorkKind, number>;

export function createWorkCounts(): WorkCounts {
  return Object.fromEntries(workKinds.map((kind) => [kind, 0])) as WorkCounts;
}
