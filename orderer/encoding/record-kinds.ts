/** The kinds of journal records. Records of all other kinds belong to the agreement protocol. */
export const recordKinds = {
  /** A stored batch, as it is sent. */
  batch: 1,
  /** The three records that every protocol writes (`CommonRecord`). */
  stable: 6,
  recovering: 7,
  /**
   * Its view is the one after the suspected view, and so never 0. It shares its number with the gate `strictBlocks`,
   * whose records version 0.4 skips. So it is written only with that setting, and does not hinder a downgrade.
   */
  suspicion: 18,
  /** The channel state after a checkpoint. Precedes its signature, and its `stable` record. */
  state: 8,
  /** The config block that begins an epoch. All records before it are void. */
  epochStart: 9,
  /** The same block again, written before the `epochStart` record is trimmed. */
  epochRepeated: 10,
  /** A block that this orderer signs for an operator's restart (`restart/block-keeper.ts`). */
  keptBlock: 20,
  /**
   * Empty, and in the journal throughout an epoch with this setting (`VersionGate`). Earlier versions
   * refuse a record that they do not know, and so cannot continue from votes that they would misread.
   */
  fastPath: 12,
  faultModel: 13,
  strictBlocks: 18,
  proofs: 21,
  hardened: 22,
} as const;
