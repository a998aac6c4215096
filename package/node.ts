/**
 * What an application gets from the installed package, in Node: the client, what it needs to sign
 * transactions and to verify receipts, and the client of the coordination service. Nothing else is
 * public. `index.d.ts` is generated from this file.
 */
// biome-ignore-all lint/performance/noBarrelFile: the public interface of the package

export { AbandonedBlockError } from '../api/client/abandoned-blocks.ts';
export type { BlockName } from '../api/client/arguments.ts';
export type { StreamOptions } from '../api/client/block-stream.ts';
export type {
  ChainVerdict,
  Trust,
  VerifiedBlock,
  VerifiedHeader,
  VerifiedTransaction,
} from '../api/client/chain-verifier.ts';
export { ChainVerifier } from '../api/client/chain-verifier.ts';
export type { DataOptions, SubmitOptions } from '../api/client/client.ts';
export { Client } from '../api/client/client.ts';
export type { EnvelopeOptions } from '../api/client/create-envelope.ts';
export { createEnvelope } from '../api/client/create-envelope.ts';
export type { Credentials } from '../api/client/credentials.ts';
export { createFetch } from '../api/client/credentials.ts';
export type { HistoryVerdict } from '../api/client/history-check.ts';
export type { ClientOptions } from '../api/client/options.ts';
export type { Fetch } from '../api/client/request.ts';
export { ProblemError } from '../api/client/request.ts';
export type { TransactionStreamOptions } from '../api/client/streams.ts';
export type { TransactionQuery } from '../api/client/transaction-pages.ts';
export type {
  BlockJson,
  ChainJson,
  ClusterJson,
  FaultModelJson,
  HeaderEventJson,
  HeaderJson,
  ItemJson,
  ListedTransactionJson,
  ProblemJson,
  TransactionJson,
} from '../api/json-types.ts';
export { CoordinationClient } from '../coordination/client/client.ts';
export type {
  CoordinationOptions,
  CreateOptions,
  Lock,
  NodeChange,
  TransactionPart,
  WatchOptions,
} from '../coordination/client/types.ts';
export { CoordinationError } from '../coordination/client/types.ts';
export type { AclEntry, Stat } from '../coordination/wire/protocol.ts';
export {
  generateSigner,
  nodeCrypto as defaultCrypto,
  signerFromPem,
} from '../ledger/crypto/node.ts';
export type { Crypto, PublicKey, Signer } from '../ledger/crypto-interface.ts';
export type { FaultModel } from '../ledger/fault-model.ts';
export type { Receipt, ReceiptVerdict } from '../ledger/verify/receipt.ts';
export { verifyReceipt } from '../ledger/verify/receipt.ts';
export type { Checkpoint, CheckpointVerdict, CosignedCheckpoint } from '../proofs/checkpoint.ts';
export { verifyCheckpoint } from '../proofs/checkpoint.ts';
export type { ProofVerdict } from '../proofs/proof.ts';
export { verifyProof } from '../proofs/proof.ts';
