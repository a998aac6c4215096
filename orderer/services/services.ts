/**
 * What the parts of a channel are given, and cannot create themselves. Each part picks the members
 * that it uses. The host and the simulation each provide their own.
 */
import type { BulkOperations, Columns, Scanner } from '../../ledger/bulk/bulk.ts';
import type { Crypto, verifyEach } from '../../ledger/crypto-interface.ts';
import type { OnProgress, Store } from '../../ledger/store-interface.ts';
import type { Trace } from '../consensus/types.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';
import type { Journal } from '../journal/journal.ts';
import type { Log } from '../observability/log.ts';
import type { Metrics } from '../observability/metrics.ts';
import type { SignatureFile } from '../recovery/signature-file.ts';
import type { BufferPool } from '../runtime/buffer-pool.ts';
import type { OrdererSigner } from '../signing/orderer-signer.ts';
import type { Transport } from '../transport/transport.ts';
import type { BlockVerifier } from '../verification/block-verifier-pool.ts';
import type { SignatureVerifier } from '../verification/signature-verifier-pool.ts';

/** The envelope IDs of the blocks from `first` up to, and without, `height`: all that are remembered at that height. */
export type RememberedIds = {
  readonly first: number;
  readonly height: number;
  envelopeIdsOf(block: number): Uint8Array;
};

export type Services = {
  /** Header hash of block 0: identifies the chain. */
  readonly genesis: Uint8Array;
  /** All configs in the ledger. */
  readonly configs: ConfigHistory;
  readonly store: Store;
  /** What stands for pruned blocks (`pruning/summaries.ts`). */
  readonly summaries: { readonly current: RememberedIds | undefined; want(height: number): void };
  readonly signatureFile?: SignatureFile;
  readonly journal: Journal;
  readonly transport: Transport;
  readonly crypto: Crypto;
  /** Does what `verifyEach` does, in less time for the keys of `crypto`. */
  readonly verifyAll?: typeof verifyEach;
  readonly signer: OrdererSigner;
  /** Signs configs in channels that list the TLS certificates of the consenters only. */
  readonly writer?:
    | (() => { readonly creator: Uint8Array; readonly signer: OrdererSigner })
    | undefined;
  /** Undefined if writers are `anyone`: signatures are not checked then. */
  readonly signatureVerifiers: SignatureVerifier | undefined;
  readonly blockVerifier: BlockVerifier;
  readonly bulk: BulkOperations;
  readonly scanner: Scanner;
  /** Scan results of the current list or batch. Others overwrite them during every `await`. */
  readonly rows: Columns;
  readonly bufferPool: BufferPool;
  /** Random bytes, for nonces. */
  readonly random: (bytes: number) => Uint8Array;
  /** Wall clock, ms. */
  readonly clock: () => number;
  /** For waits that are shorter than a tick. The clock is monotonic, and `after` returns the function that cancels. */
  readonly timers: {
    nowMs(): number;
    after(ms: number, callback: () => void): () => void;
  };
  readonly log: Log;
  readonly onProgress?: OnProgress | undefined;
  readonly trace?: Trace | undefined;
  readonly metrics: Metrics;
  /**
   * Reports an error after which the channel cannot go on, also of work that no caller waits for.
   * Channels share a thread, so no error may reach the event loop: it would end all of them.
   */
  readonly onFatal: (error: Error) => void;
};
