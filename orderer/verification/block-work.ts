/** The work of `block-verifier-pool.ts`, in any thread. */
import type { ChannelConfig, ChannelRules } from '../../ledger/config/config.ts';
import { type Consenter, readUsableConsenters } from '../../ledger/config/membership.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { type VerifiedBlocks, verifyBlocksInSteps } from '../../ledger/verify/verify-blocks.ts';
import type { Work } from './verifier.ts';

/** A config without its key objects, which cannot be sent to a thread. The work creates them. */
type SerializableConfig = Omit<ChannelConfig, 'consenters'> &
  ChannelRules & {
    readonly consenters: readonly Omit<Consenter, 'key'>[];
  };

type BlockRequest = {
  readonly config: SerializableConfig;
  /** Equal in requests with the same config. Two chains may have the same name and block numbers. */
  readonly configId: number;
  readonly from: BlockNumber;
  readonly run: readonly Uint8Array[];
};

export function createBlockWork(): Work<BlockRequest, VerifiedBlocks> {
  /** The config of the last request: it seldom changes. */
  let cached: { readonly configId: number; readonly config: ChannelConfig } | undefined;
  return function* ({ config: plain, configId, from, run }) {
    if (cached?.configId !== configId) {
      const consenters = readUsableConsenters(crypto, plain.consenters);
      cached = { configId, config: { ...plain, consenters } };
    }
    return yield* verifyBlocksInSteps({ crypto, config: cached.config }, from, run);
  };
}

/** The buffers to transfer to another thread instead of copying them. */
export function transferableBuffers(views: readonly Uint8Array[]): ArrayBuffer[] {
  return [...new Set(views.map(({ buffer }) => buffer as ArrayBuffer))];
}
