/**
 * The interface between the API and an orderer, in the sense of ports and adapters. The API calls
 * it, and `orderer/api-adapter/api-adapter.ts` implements it. It exchanges bytes and plain values;
 * only `api/` reads and writes the text of JSON.
 */

import type { CancelSignal } from '../base/waits.ts';
import type { BlockRecord } from '../ledger/block-record.ts';
import type { BlockReadResult, Store } from '../ledger/store-interface.ts';
import type { BlockNumber, ChannelId, Digest, Place } from '../ledger/types.ts';
import type { Evidence } from '../ledger/verify/evidence.ts';
import type { LogReads } from '../proofs/log-reads.ts';
import type {
  BlockVerdictJson,
  CheckJson,
  ClaimJson,
  ClusterJson,
  InstallationJson,
  RejectionCode,
  RestartAnswerJson,
  ScrubStepJson,
  TransactionStage,
  VotedBlocksJson,
  WarningJson,
} from './formats/json-types.ts';

/** A block by its header hash and its agreed time. */
export type BlockSummary = {
  readonly number: BlockNumber;
  readonly hash: Digest;
  readonly timeMs: number;
};

/** Result for one envelope of a submission. */
export type ItemResult =
  | {
      readonly kind: 'admitted';
      readonly id: Digest;
      readonly duplicate: boolean;
      readonly status: TransactionStage;
      readonly place: Place | undefined;
      /** The block of that place, if it is certified and known without the ledger. */
      readonly block?: BlockSummary;
    }
  | {
      readonly kind: 'rejected';
      readonly id: Digest | undefined;
      readonly code: RejectionCode;
      readonly detail: string;
      readonly place?: Place | undefined;
    };

/**
 * Result for a whole list. `item` creates its result on demand, so there is no object per envelope.
 * It may read the submitted list: call it at once or not at all.
 */
export interface ListResult {
  readonly count: number;
  readonly admittedCount: number;
  readonly rejectedCount: number;
  /** True if every accepted envelope reached the requested stage before the timeout. */
  readonly isComplete: boolean;
  item(index: number): ItemResult;
}

export type { CancelSignal };

export type SubmitOptions = {
  readonly wait: TransactionStage;
  readonly timeoutMs: number;
  readonly signal?: CancelSignal | undefined;
  /** False if `item` is called only for a list with rejected envelopes. Default: true. */
  readonly needsItems?: boolean;
  /** True if the envelopes are only judged, with `wait: 'admitted'`. None is ordered, whatever its result says. */
  readonly isTrial?: boolean;
};

export type TransactionStatus = {
  readonly status: TransactionStage;
  /** With `unknownIndex` the status is not known, because this block is damaged. */
  readonly place: Place | undefined;
};

/** `envelope` is a copy. The block at `place` is decided, and may not be certified yet. */
export type SignedForClient =
  | { readonly kind: 'pending'; readonly id: Digest; readonly envelope: Uint8Array }
  /** `hasRivals`: later transactions have the same nonce, because other orderers have signed it too. */
  | {
      readonly kind: 'ordered';
      readonly id: Digest;
      readonly place: Place;
      readonly hasRivals?: boolean;
    };

/** The reads that go to the ledger as they are. */
export type LedgerReads = Pick<
  Store,
  'block' | 'blocks' | 'numberOf' | 'findBlockByTime' | 'findBlocksByCreator'
>;

/** Why a block or its record cannot be read. */
export type Unreadable = Exclude<BlockReadResult, { readonly kind: 'block' }>;

/** One second of a channel. Height, view and pool are those at its end. */
export type Sample = {
  /** Its beginning, in ms since 1970. */
  readonly timeMs: number;
  readonly height: number;
  readonly view: number;
  /** Transactions certified in this second, and their latency. */
  readonly transactions: number;
  readonly latencyP50Ms: number | undefined;
  readonly latencyP99Ms: number | undefined;
  readonly poolTransactions: number;
};

/** What an orderer reports about its own files, settings and disk, apart from any channel. */
export type LocalStatus = {
  /** Of the ledger; undefined if it cannot be read. */
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number } | undefined;
  /** The earliest expiry of the certificates in use; undefined without TLS. */
  readonly certificateExpiresAtMs: number | undefined;
  /** Of the clients in force, in hex; undefined unless `api.access` is `clients`. */
  readonly clientsDigest: string | undefined;
  /** The files that are read again when they change. */
  readonly liveFiles: readonly string[];
  readonly warnings: readonly WarningJson[];
};

export type ChainStatus = {
  readonly channel: ChannelId;
  readonly height: number;
  readonly tip: Digest;
  readonly genesis: Digest;
  readonly lastConfigBlock: BlockNumber;
  readonly oldest: BlockNumber;
  /** Ledger time of the newest block, in ms since 1970; 0 before block 1. */
  readonly time: number;
};

export type Check = Omit<CheckJson, 'status'> & { readonly name: string; readonly pass: boolean };

export const failedCheck = (name: string, observed: string, hint: string): Check => ({
  name,
  pass: false,
  observed,
  hint,
});

export const passesAll = (checks: readonly Check[]): boolean => checks.every(({ pass }) => pass);

/** The checks that fail, each with its cause. */
export const describeFailures = (checks: readonly Check[]): string[] =>
  checks.flatMap(({ name, pass, hint, observed }) => (pass ? [] : `${name}: ${hint || observed}`));

/** The rejection of a call to a channel that has failed, or was closed or removed. */
export class ChannelStoppedError extends Error {}

/**
 * A running channel. It may run in another thread: its synchronous members are then copies, which
 * are at least as new as the last result of a call. A channel that is opened again is a new object.
 */
export interface ChannelPort {
  readonly channel: ChannelId;
  /** Aborts when the channel stops. Its calls may then reject with `ChannelStoppedError`. */
  readonly stopped: CancelSignal;
  /** Undefined for the channels of Fabric. */
  readonly administration?: Administration | undefined;
  /** The `publicKeyId` of each orderer in the newest config. */
  readonly ordererKeys?: readonly string[];
  /** Number of certified blocks at this orderer, numbered 0 … height−1. */
  readonly height: number;
  /** True while other orderers have certified blocks that this one is still fetching. */
  readonly isCatchingUp: boolean;
  /**
   * Returns a test to poll, which is true once this orderer has all blocks that were certified before
   * this call, here or elsewhere. Until then it must not deny a block or a transaction.
   */
  watchNewestBlocks(): () => boolean;
  /** A damaged block whose transactions or signing keys no look-up finds. */
  findUnsearchableBlock(): Promise<BlockNumber | undefined>;
  readonly envelopeBytesMax: number;
  /**
   * Number of blocks up to the newest one that a client was told is certified, if that can be more than
   * `height`. The ledger has those blocks within milliseconds, and reads wait for them.
   */
  readonly certifiedHeight?: number;
  /** Number of decided blocks, if their signatures are deferred until a request waits for a height. */
  readonly heldBackHeight?: number | undefined;
  /** True while the pool has no capacity: every submission would be rejected. */
  readonly isPoolFull: boolean;
  /**
   * Submits a list of envelopes, each preceded by its length as a minimal varint. The bytes must
   * not change until the promise is settled and its items are read; the channel keeps no view of them.
   * Undefined if the bytes cannot be split into items.
   */
  submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined>;
  /**
   * Wraps data in an envelope of type MESSAGE signed by this orderer, for a client without a key.
   * Undefined if this orderer does not sign for clients. By default the nonce is random.
   */
  signForClient(data: Uint8Array, nonce?: Uint8Array): Uint8Array | undefined;
  /**
   * Finds a transaction with this nonce that a consenter has signed, with a present or an earlier key.
   * It searches the chain first, then the pool of this orderer.
   */
  findSignedForClient(nonce: Uint8Array): Promise<SignedForClient | undefined>;
  transaction(id: Digest): Promise<TransactionStatus | undefined>;
  readonly ledger: LedgerReads;
  readonly transparencyLog: LogReads;
  /**
   * The writers of the channel when this block was made. With `anyone`, orderers do not verify the
   * signatures of transactions.
   */
  writersAt(number: BlockNumber): 'listed' | 'anyone';
  /** The record of a block, from the ledger's database. The block itself is not read. */
  record(number: BlockNumber): Promise<BlockRecord | Unreadable>;
  /**
   * Calls back with the new height after each certified block. Returns the unsubscribe function.
   */
  onHeight(callback: (height: number) => void): () => void;
  chain(): ChainStatus;
  /** Undefined while the ledger has a config that this orderer has not read yet. */
  claim(nonce: string): Promise<ClaimJson | undefined>;
  /** The config blocks after this block, up to the one that reaches `bytesMax`, or up to a damaged one. */
  configBlocks(after: BlockNumber, bytesMax: number): Promise<Uint8Array[]>;
  /** A piece of the summary that stands for pruned blocks. Empty if there is none above this height. */
  summaryPiece(above: number, offset: number): Promise<Uint8Array>;
  /** Without the members that follow from `LocalStatus`. */
  cluster(): Promise<ClusterJson>;
  /** Takes one step of the check of the stored files. */
  scrub(step: number): Promise<ScrubStepJson>;
  /** The last ten minutes at most, oldest first. */
  statistics(): Promise<readonly Sample[]>;
  /**
   * Proof of orderers that signed contradictory messages; `members.blocks` is empty and filled in
   * by the API.
   */
  evidence(): Promise<readonly Evidence[]>;
}

export interface Administration {
  /** True if the packed proposal is approved and current, and has a card with this key, which is PEM. */
  admitsNewcomer(key: string, proposal: Uint8Array): Promise<boolean>;
  /** The `proof` of each key is its signature of `keyProofMessage`. */
  installation(challenge: string): Promise<InstallationJson>;
  /**
   * With an approval, announces a restart block of the administrators. Without one, appends it.
   * Returns why not, if it is rejected.
   */
  restart(block: Uint8Array, approval: Uint8Array | undefined): Promise<string | undefined>;
  /** Undefined if the request is malformed. */
  takeRestartStep(
    request: Uint8Array,
    isFromPeer?: boolean,
  ): Promise<RestartAnswerJson | undefined>;
  reportVotedBlocks(): Promise<VotedBlocksJson>;
  /** With the approvals of the administrators, it also signs the blocks. */
  checkVotedBlocks(
    blocks: readonly Uint8Array[],
    approvals: readonly Uint8Array[],
  ): Promise<BlockVerdictJson>;
}

/** `onboarding`: it copies the blocks before the one with which this orderer joined. */
export type ChannelStatus = 'inactive' | 'onboarding' | 'active' | 'failed';

/** A channel that this orderer has joined, whether it runs or not. */
export type ChannelSummary = {
  readonly name: ChannelId;
  readonly status: ChannelStatus;
  readonly height: number;
  /** The channel is ready at this orderer if all pass. */
  readonly checks: readonly Check[];
};

/** Why a channel was not joined or removed. The message is a phrase that names the cause. */
export class ParticipationError extends Error {
  readonly kind: 'exists' | 'missing' | 'pending-removal' | 'invalid' | 'too-many' | 'failed';

  constructor(kind: ParticipationError['kind'], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** Changes the set of channels. The functions may reject with `ParticipationError`. */
export interface Participation {
  /** Joins the channel that begins with this block 0. `isNew` is false if it was joined before. */
  join(block: Uint8Array): Promise<{ readonly channel: ChannelSummary; readonly isNew: boolean }>;
  /** Stops the channel. Its folder is kept for a week, unless the administrator has signed `deletionMessage`. */
  remove(name: ChannelId, approval?: Uint8Array): Promise<void>;
  /** What that message must contain now. */
  challenge(): Promise<string>;
}

export interface Port {
  readonly version: string;
  /**
   * The channel of the paths that name none. The orderers of Fabric have one only while they have
   * joined exactly one channel.
   */
  readonly defaultChannel: ChannelId | undefined;
  /** Undefined if the channel is not joined, or does not run now. */
  channel(name: ChannelId): ChannelPort | undefined;
  /** All joined channels, in the order of their names. */
  channels(): readonly ChannelSummary[];
  /** Undefined for the orderers of Fabric, which have Fabric's participation API. */
  readonly participation?: Participation | undefined;
  /**
   * Readiness checks, as in `/readyz`: of the orderer, or of one channel at this orderer. It is
   * ready if all pass.
   */
  checks(channel?: ChannelId): readonly Check[];
  localStatus?(): LocalStatus;
}
