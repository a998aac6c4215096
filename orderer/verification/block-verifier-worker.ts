/** The worker thread of `block-verifier-pool.ts`: answers each request with one result. */
import { strict as assert } from 'node:assert';
import { parentPort } from 'node:worker_threads';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { readUsableConsenters } from '../../ledger/config/membership.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { type BlockVerificationContext, verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import {
  type BlockVerificationRequest,
  type BlockVerificationResult,
  type SerializableConfig,
  transferableBuffers,
} from './block-verifier-pool.ts';

assert(parentPort !== null, 'started as a worker thread');
const port = parentPort;

/** The config of the last request: it seldom changes. */
let cached: BlockVerificationContext | undefined;

function contextOf(plain: SerializableConfig): BlockVerificationContext {
  if (cached?.config.block === plain.block && cached.config.channel === plain.channel)
    return cached;
  const consenters = readUsableConsenters(crypto, plain.consenters);
  const config: ChannelConfig = { ...plain, consenters };
  cached = { crypto, config };
  return cached;
}

port.on('message', ({ id, config, from, run }: BlockVerificationRequest) => {
  const result: BlockVerificationResult = {
    id,
    verified: verifyBlocks(contextOf(config), from, run),
  };
  port.postMessage(result, transferableBuffers(run));
});
