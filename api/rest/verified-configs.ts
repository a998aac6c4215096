/**
 * The configs of a channel as a client verifies them, which also tells who has signed each restart. They are read
 * when the policy is first asked for, and each is verified once.
 */
import { attempt } from '../../base/attempt.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import {
  configsUpTo,
  readAnchor,
  type VerifiedConfig,
  verifyConfig,
} from '../../ledger/verify/anchor.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { ChannelContext } from './channel-contexts.ts';

/** Other requests are served between two pages. */
const pageBytes = 32 << 10;

const newestConfigs = new WeakMap<ChannelContext, VerifiedConfig>();

/** From block 0 to the config in force. Empty for a channel of Fabric, which has no log. */
export async function readVerifiedConfigs(
  crypto: Crypto,
  channel: ChannelContext,
): Promise<VerifiedConfig[] | Problem> {
  if (!newestConfigs.has(channel)) {
    const block = await channel.blockCache.read(0);
    if (isProblem(block)) return block;
    const genesis = attempt(() => readAnchor(crypto, Uint8Array.from(block.bytes)).config);
    if (genesis?.kind !== 'verbatim') return [];
    if (!newestConfigs.has(channel)) newestConfigs.set(channel, genesis);
  }
  for (const { lastConfigBlock } = channel.port.chain(); ; ) {
    let config = newestConfigs.get(channel)!;
    if (config.block >= lastConfigBlock) return configsUpTo(config);
    const page = await channel.port.configBlocks(config.block, pageBytes);
    // Another request has verified this page meanwhile.
    if (newestConfigs.get(channel) !== config) continue;
    if (page.length === 0) return unreadable(config, 'it is damaged or not read yet');
    for (const bytes of page) {
      const next = verifyConfig(crypto, config, Uint8Array.from(bytes));
      if (typeof next === 'string') return unreadable(config, next);
      config = next;
      newestConfigs.set(channel, config);
    }
  }
}

const unreadable = ({ block }: VerifiedConfig, why: string): Problem =>
  problem('log-unavailable', `This orderer lacks the config after that of block ${block}: ${why}.`);
