/** What admission needs of the running epoch. */
import type { Columns, Scanner } from '../../ledger/bulk/bulk.ts';
import type { ConfigRejection } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { Trace } from '../consensus/trace.ts';
import type { SignatureVerifier } from '../verification/signature-verifier-pool.ts';
import type { ChainLookup } from './chain-lookup.ts';
import type { EnvelopePool } from './envelope-pool.ts';
import type { RejectionCode } from './types.ts';

export type AdmissionDependencies = {
  readonly sha256: Crypto['sha256'];
  readonly scanner: Scanner;
  /** Scan results of the current list. Other lists overwrite them during every `await`. */
  readonly rows: Columns;
  readonly pool: EnvelopePool;
  readonly chain: ChainLookup;
  /** Undefined if writers are `anyone`: signatures are not checked then. */
  readonly signatureVerifiers: SignatureVerifier | undefined;
  /** Seals the open batch. False if too many own batches are undecided. */
  readonly sealOpenBatch: () => boolean;
  /** Why all envelopes are rejected now, if they are. */
  readonly closedReason: () => RejectionCode | undefined;
  /** Called after envelopes were added to the open batch, which may be due. */
  readonly onAdmitted: () => void;
  /** Undefined if the config in force permits this config envelope now. */
  readonly validateConfig: (envelope: Uint8Array) => ConfigRejection | undefined;
  /** Reports an error of work that no caller waits for. */
  readonly onFatal: (error: Error) => void;
  readonly trace?: Trace | undefined;
};
