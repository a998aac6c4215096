/**
 * What an application gets from the package `@verbatim-bft/client`, in Node: the client, and what it needs to sign
 * transactions and to verify proofs.
 */
// biome-ignore-all lint/performance/noBarrelFile: the public interface of the package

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
} from '../api/formats/json-types.ts';
export type { BlockName } from '../client/arguments.ts';
export { Client } from '../client/client.ts';
export { AbandonedBlockError } from '../client/follow/abandoned-blocks.ts';
export type { StreamOptions } from '../client/follow/block-stream.ts';
export type { TransactionStreamOptions } from '../client/follow/streams.ts';
export type { ClientOptions } from '../client/options.ts';
export { readPass } from '../client/pass.ts';
export type { HistoryVerdict } from '../client/read/history-check.ts';
export type { KeyQuery, ProvenTransaction } from '../client/read/prover.ts';
export type { TransactionQuery } from '../client/read/transaction-lists.ts';
export type { AsyncSigner } from '../client/sign/async-signer.ts';
export { signerFromKeyPair } from '../client/sign/async-signer.ts';
export type {
  AsyncEnvelopeOptions,
  DecodedEnvelope,
  EnvelopeOptions,
} from '../client/sign/create-envelope.ts';
export {
  createEnvelope,
  createEnvelopeAsync,
  decodeEnvelope,
} from '../client/sign/create-envelope.ts';
export type { Credentials } from '../client/transport/credentials.ts';
export { createFetch } from '../client/transport/credentials.ts';
export type { Fetch } from '../client/transport/fetch.ts';
export { ProblemError } from '../client/transport/request.ts';
export type {
  ChainVerdict,
  Trust,
  VerifiedBlock,
  VerifiedHeader,
  VerifiedTransaction,
} from '../client/verify/chain-verifier.ts';
export { ChainVerifier } from '../client/verify/chain-verifier.ts';
export type { DataOptions } from '../client/write/data-submission.ts';
export type { ProvenSubmission } from '../client/write/proven-submission.ts';
export type { SubmitOptions } from '../client/write/submission.ts';
export {
  generateSigner,
  nodeCrypto as defaultCrypto,
  signerFromPem,
} from '../ledger/crypto/node.ts';
export type { Crypto, PublicKey, Signer } from '../ledger/crypto-interface.ts';
export type { FaultModel } from '../ledger/fault-model.ts';
export type { Receipt, ReceiptVerdict } from '../ledger/verify/receipt.ts';
export type { Reason, Rejected } from '../ledger/verify/rejection.ts';
export type { OperatorRestart } from '../ledger/verify/restarts.ts';
export type { Checkpoint, CheckpointVerdict, CosignedCheckpoint } from '../proofs/checkpoint.ts';
export { verifyCheckpoint } from '../proofs/checkpoint.ts';
export type { ProofVerdict } from '../proofs/proof.ts';
export { verifyProof } from '../proofs/proof.ts';
export { verifyReceipt } from '../proofs/receipt.ts';
