/** The package for `import`. The names are those of `node.ts`. */
import { compileJavaScript } from '../deploy/first-use.mjs';

await compileJavaScript();
export const {
  AbandonedBlockError,
  ChainVerifier,
  Client,
  CoordinationClient,
  CoordinationError,
  createEnvelope,
  createEnvelopeAsync,
  createFetch,
  decodeEnvelope,
  defaultCrypto,
  generateSigner,
  ProblemError,
  readPass,
  signerFromKeyPair,
  signerFromPem,
  verifyCheckpoint,
  verifyProof,
  verifyReceipt,
} = await import('../out/package/node.js');
