/** What admission needs of the running epoch. */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { ConfigRejection } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { Services } from '../services/services.ts';
import type { ChainLookup } from './chain-lookup.ts';
import type { EnvelopePool } from './envelope-pool.ts';

export type AdmissionDependencies = Pick<
  Services,
  'scanner' | 'rows' | 'signatureVerifiers' | 'onFatal' | 'trace'
> & {
  readonly sha256: Crypto['sha256'];
  readonly pool: EnvelopePool;
  readonly chain: ChainLookup;
  /** See `OwnBatches.sealIfDue`. */
  readonly sealIfDue: () => void;
  /** Why all envelopes are rejected now, if they are. */
  readonly closedReason: () => RejectionCode | undefined;
  /** Runs a turn of the channel, which seals the open batch if it is due. */
  readonly runTurn: () => void;
  /** Undefined if the config in force permits this config envelope now. */
  readonly validateConfig: (envelope: Uint8Array) => ConfigRejection | undefined;
};
