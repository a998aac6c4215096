/** Options and dependencies of a channel. */
import type { BulkOperations, Columns, Scanner } from '../../ledger/bulk/bulk.ts';
import type { Crypto, Signer } from '../../ledger/crypto-interface.ts';
import type { Store } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { ReplicaId } from '../consensus/types.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';
import type { Epoch } from '../epoch/epoch.ts';
import type { Equivocation } from '../evidence/equivocation.ts';
import type { Journal } from '../journal/journal.ts';
import type { ReporterDependencies } from '../observability/consensus-reporter.ts';
import type { BufferPool } from '../runtime/buffer-pool.ts';
import type { Transport } from '../transport/transport.ts';
import type { BlockVerifier } from '../verification/block-verifier-pool.ts';
import type { SignatureVerifier } from '../verification/signature-verifier-pool.ts';

/** The batch to which an orderer adds the envelopes of its clients. */
export type OpenBatch = { readonly count: number; readonly bytes: number };

/** The settings of this orderer that a channel needs. */
export type NodeOptions = {
  readonly self: ReplicaId;
  /** Incarnation number of this process: part of the IDs of its batches. */
  readonly incarnation: number;
  readonly viewTimeoutTicks: number;
  readonly idleTimeoutTicks?: number | undefined;
  readonly paceTicks: number;
  readonly statusTicks: number;
  /** Duration of a tick. Default: 10. */
  readonly tickMs?: number;
  readonly sealTicks: number;
  /** True while the open batch is to wait for more envelopes. By default it never does. */
  readonly isBatchHeld?: ((batch: OpenBatch) => boolean) | undefined;
  /** Maximum bytes of own envelopes that are not certified yet. */
  readonly poolBytesMax: number;
};

export type ChannelDependencies = ReporterDependencies & {
  /** Header hash of block 0: identifies the chain. */
  readonly genesis: Uint8Array;
  readonly epoch: Epoch;
  readonly crypto: Crypto;
  readonly signer: Signer;
  readonly bulk: BulkOperations;
  readonly scanner: Scanner;
  readonly rows: Columns;
  readonly bufferPool: BufferPool;
  readonly store: Store;
  readonly journal: Journal;
  readonly transport: Transport;
  /** Undefined if writers are `anyone`. */
  readonly signatureVerifiers: SignatureVerifier | undefined;
  readonly blockVerifier: BlockVerifier;
  /** Random bytes, for the nonces of block signatures. */
  readonly random: (bytes: number) => Uint8Array;
  /** Wall clock, ms. */
  readonly clock: () => number;
  /** Called after every turn. */
  readonly onTurnEnd: () => void;
  /** All configs in the ledger. */
  readonly configs: ConfigHistory;
  /**
   * This block put another config in force, and the other orderers need nothing more of this epoch.
   */
  readonly onEpochEnd: (configBlock: BlockNumber) => void;
  /**
   * Reports an error after which the channel cannot go on. Channels share a thread, so no error may
   * reach the event loop: it would end all of them.
   */
  readonly onFatal: (error: Error) => void;
  /** Stores and publishes evidence against another orderer. */
  readonly onEquivocation: (equivocation: Equivocation) => void;
};

/** What the stages may ask of the channel that runs them. */
export type TurnPort = {
  /** Ends the turn now. */
  turn(): void;
  /** Ends a turn soon, after an event outside of one. */
  scheduleTurn(): void;
  isClosed(): boolean;
  /** Closes the channel and reports the error. Ignored after a close, which makes reads fail. */
  readonly onFatal: (error: Error) => void;
};
