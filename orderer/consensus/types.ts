/**
 * Types that all protocols share with the stages. Numbers are safe integers, and digests are lowercase hex strings, so
 * they compare with `===`.
 */

/** A replica's position in the channel's consenter mapping: 0 … n−1. */
export type ReplicaId = number;
export type View = number;
/** A position in the consensus order, from 1. Produces at most one block. */
export type Sequence = number;
export type Digest = string;

/** The place of a batch among those of its origin. A Byzantine origin can give several the same one. */
export type BatchNumber = {
  readonly origin: ReplicaId;
  readonly incarnation: number;
  readonly number: number;
};

/** Identifies a batch. Only the digest is unique. */
export type BatchId = BatchNumber & { readonly digest: Digest };

/** Consensus orders references, never payload. */
export type Reference = BatchId & {
  /** Number of envelopes and their size, to keep proposals within the limits of a block. */
  readonly count: number;
  readonly bytes: number;
};

/** The content of one sequence. Its digest covers no view, so it is the same in later views. */
export type Proposal = {
  readonly content: 'batches' | 'config' | 'null';
  readonly sequence: Sequence;
  /** Agreed time in ms since 1970; 0 in a null request. */
  readonly time: number;
  readonly references: readonly Reference[];
};

/** The statement of a replica that it has verified and stored a batch. */
export type Attestation = BatchId & { readonly kind: 'attest' };

/** The decision of the core for one sequence. */
export type Decision = {
  readonly sequence: Sequence;
  readonly digest: Digest;
  readonly proposal: Proposal;
};

/** A signature, opaque to the core. Empty until the message is signed. */
export type Proof = string;

/** Where the chain stands after a sequence. */
export type ChainPoint = {
  readonly sequence: Sequence;
  readonly height: number;
  /** Header hash of the newest block. */
  readonly tip: Digest;
  /** Digest of the channel state (`blocks/channel-state.ts`). */
  readonly state: Digest;
};

/** The result of a decision. `height`, `tip` and `state` are read only if it can become a checkpoint. */
export type Assembly = ChainPoint & {
  /** References that took effect. The others of the proposal were duplicates or obsolete. */
  readonly effective: readonly Reference[];
  /** Those of them that took effect without their envelopes (`blocks/stale-batches.ts`). */
  readonly stale?: readonly Reference[];
  /** Batches that took no effect and would take none in the next sequence. */
  readonly obsolete: readonly Reference[];
  /** True if another config is in force above this sequence: it is the last of the epoch. */
  readonly isEpochEnd?: boolean;
};

/**
 * A quorum of equal checkpoints. The one at the start of an epoch has no signatures: all replicas
 * derive it.
 */
export type CheckpointCertificate = ChainPoint & {
  readonly signatures: readonly { readonly replica: ReplicaId; readonly proof: Proof }[];
};

/** A violation of the protocol that a replica has observed. */
export type FaultReport = {
  /** A stable name for logs and metrics, e.g. 'conflicting-vote', 'equivocation', 'diverged'. */
  readonly code: string;
  readonly replica?: ReplicaId;
  readonly view?: View;
  readonly sequence?: Sequence;
};

/**
 * Says for the debug log why something was ignored, delayed or rejected. It returns nothing, so it
 * cannot influence the state. It is undefined unless the log level is debug: with `trace?.(…)` the
 * arguments are not even evaluated then.
 */
export type Trace = (message: string, details: TraceDetails) => void;

/** Numbers and names only, never content. */
type TraceDetails = {
  /** A constant text for each cause. */
  readonly reason: string;
  /** The replica that sent it, or that it depends on. */
  readonly replica?: ReplicaId | undefined;
  /** The origin of a batch. */
  readonly origin?: ReplicaId;
  readonly [name: string]: string | number | undefined;
};
