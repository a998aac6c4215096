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
  createFetch,
  defaultCrypto,
  generateSigner,
  ProblemError,
  signerFromPem,
  verifyCheckpoint,
  verifyProof,
  verifyReceipt,
} = await import('../out/package/node.js');
