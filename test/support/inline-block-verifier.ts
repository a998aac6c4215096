/** A block verifier without worker threads. */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import type { BlockVerifier } from '../../orderer/verification/block-verifier-pool.ts';

export function inlineBlockVerifier(crypto: Crypto): BlockVerifier {
  return {
    async verify(config, from, run) {
      return verifyBlocks({ crypto, config }, from, run);
    },
  };
}
