/** As `node.ts`, for browsers. It reads no private keys: a browser signs with WebCrypto. */
// biome-ignore-all lint/performance/noBarrelFile: the public interface of the package

export { Client } from '../client/client.ts';
export { AbandonedBlockError } from '../client/follow/abandoned-blocks.ts';
export { signerFromKeyPair } from '../client/sign/async-signer.ts';
export {
  createEnvelope,
  createEnvelopeAsync,
  decodeEnvelope,
} from '../client/sign/create-envelope.ts';
export { ProblemError } from '../client/transport/request.ts';
export { ChainVerifier } from '../client/verify/chain-verifier.ts';
export { portableCrypto as defaultCrypto } from '../ledger/crypto/portable.ts';
export { verifyCheckpoint } from '../proofs/checkpoint.ts';
export { verifyProof } from '../proofs/proof.ts';
export { verifyReceipt } from '../proofs/receipt.ts';
