/** The worker thread of `block-verifier-pool.ts`: answers each request with one result. */
import { strict as assert } from 'node:assert';
import { parentPort } from 'node:worker_threads';
import { nativeBulk } from '../../ledger/bulk/native.ts';
import type { ChannelConfig } from '../../ledger/channel/config.ts';
import { parsePublicKey } from '../../ledger/crypto/public-key.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { type BlockVerificationContext, verifyBlocks } from '../../ledger/verify-blocks.ts';
import {
  type BlockVerificationRequest,
  type BlockVerificationResult,
  type SerializableConfig,
  transferableBuffers,
} from './block-verifier-pool.ts';
import { Ed25519TableKeys } from './ed25519-table-keys.ts';

assert(parentPort !== null, 'started as a worker thread');
const port = parentPort;

const bulk = nativeBulk();
const tables = typeof bulk === 'string' ? undefined : bulk.ed25519Tables;
const tableKeys = tables && new Ed25519TableKeys(tables);

/** The config of the last request: it seldom changes. */
let cached: BlockVerificationContext | undefined;

function contextOf(plain: SerializableConfig): BlockVerificationContext {
  if (cached?.config.block === plain.block && cached.config.channel === plain.channel)
    return cached;
  const consenters = plain.consenters.map((consenter) => {
    const [key, rawKey] = [
      crypto.publicKey(consenter.identity),
      parsePublicKey(consenter.identity),
    ];
    assert(key !== undefined && rawKey !== undefined, 'a config in force has valid keys');
    const tableKey = key.algorithm === 'ed25519' ? tableKeys?.key(rawKey.bytes, key) : undefined;
    return { ...consenter, key: tableKey ?? key };
  });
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
