/** The worker thread of `block-verifier-pool.ts`: answers each request with one result. */
import { strict as assert } from 'node:assert';
import { parentPort } from 'node:worker_threads';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { readUsableConsenters } from '../../ledger/config/membership.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { type BlockVerificationContext, verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import { type BlockVerificationRequest, transferableBuffers } from './block-verifier-pool.ts';

assert(parentPort !== null, 'started as a worker thread');
const port = parentPort;

/** The config of the last request: it seldom changes. */
let cached: { readonly configId: number; readonly context: BlockVerificationContext } | undefined;

port.on('message', ({ config: plain, configId, from, run }: BlockVerificationRequest) => {
  if (cached?.configId !== configId) {
    const config: ChannelConfig = {
      ...plain,
      consenters: readUsableConsenters(crypto, plain.consenters),
    };
    cached = { configId, context: { crypto, config } };
  }
  port.postMessage(verifyBlocks(cached.context, from, run), transferableBuffers(run));
});
