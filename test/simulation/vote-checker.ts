/** What the invariant checker and the checker of one protocol's votes know of each other. */

/** The parts of a channel config that the checkers need. */
export type CheckedConfig = {
  /** IDs of the consenters, by position. */
  readonly members: readonly number[];
  readonly faultModel: 'byzantine' | 'hybrid' | 'crash';
  readonly duplicateWindow: number;
  readonly window?: number;
  readonly fastPath: boolean;
  /** True if an envelope is ordered once also beyond the duplicate window. */
  readonly strictBlocks?: boolean;
  readonly hardened?: boolean;
  readonly pruning?: 'forbidden' | 'allowed';
  /** True if this orderer made the signature. */
  readonly isSignedBy: (orderer: number, message: Uint8Array, signature: Uint8Array) => boolean;
};

/** A config, and the block and sequence after which it is in force. */
export type CheckedEpoch = CheckedConfig & {
  readonly configHash: string;
  readonly block: number;
  readonly sequence: number;
};

/** Two quorums share a correct orderer in `byzantine`, and any orderer in the other models. */
export function quorumOf({ faultModel, members: { length: n } }: CheckedConfig): number {
  const shared = faultModel === 'byzantine' ? Math.floor((n - 1) / 3) + 1 : 1;
  return Math.ceil((n + shared) / 2);
}

/**
 * The rules of one protocol's votes in one epoch. Like the rest of the checker, it parses the bytes
 * itself.
 */
export interface VoteChecker {
  onRecordDurable(ordererId: number, record: DurableRecord): void;
  /** A trusted counter has written this position to its disk. */
  onCounterWritten?(ordererId: number, position: CounterPosition): void;
  /** These are called for correct orderers only. */
  onRegisterWritten?(ordererId: number, bytes: Uint8Array): void;
  onProposalSent?(ordererId: number, bytes: Uint8Array): void;
  onFrameSent(ordererId: number, kind: number, bytes: Uint8Array): void;
}

export type DurableRecord = {
  readonly kind: number;
  readonly sequence: number;
  readonly view: number;
  readonly bytes: Uint8Array;
};

export type CounterPosition = {
  readonly view: number;
  readonly votedView: number;
  readonly sequence: number;
  readonly head: string;
};

/** What a `VoteChecker` learns from the rest of the checker, and tells it. */
export type VoteContext = {
  readonly epoch: CheckedEpoch;
  /** False in mode `memory`. */
  readonly areVotesDurable: boolean;
  isFaulty(ordererId: number): boolean;
  /** True for the first statement at this position. A different second statement is a violation. */
  isFirstStatement(ordererId: number, position: string, statement: string): boolean;
  /** Reports a violation if the orderer may have lost its votes of this epoch. */
  checkAmnesia(ordererId: number, statement: string): void;
  /** The votes so far suffice to decide the sequence, so its block may be signed from now on. */
  onDecidable(sequence: number): void;
  countEvent(event: string): void;
  reportViolation(ordererId: number, problem: string): void;
};
