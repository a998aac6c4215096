/** As `node.ts`, for browsers. It reads no private keys: a browser signs with WebCrypto. */
// biome-ignore-all lint/performance/noBarrelFile: the public interface of the package

export { AbandonedBlockError } from '../client/abandoned-blocks.ts';
export { signerFromKeyPair } from '../client/async-signer.ts';
export { ChainVerifier } from '../client/chain-verifier.ts';
export { Client } from '../client/client.ts';
export { createEnvelope, createEnvelopeAsync, decodeEnvelope } from '../client/create-envelope.ts';
export { ProblemError } from '../client/request.ts';
export { portableCrypto as defaultCrypto } from '../ledger/crypto/portable.ts';
export { verifyReceipt } from '../ledger/verify/receipt.ts';
export { verifyCheckpoint } from '../proofs/checkpoint.ts';
export { verifyProof } from '../proofs/proof.ts';
