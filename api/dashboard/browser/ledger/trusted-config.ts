/** Derives the config that applies to a block from block 0, as the verifier of a receipt does. */

import type { ChannelConfig } from '../../../../ledger/config/config.ts';
import { portableCrypto } from '../../../../ledger/crypto/portable.ts';
import { auditBlock } from '../../../../ledger/verify/audit.ts';
import { findConfigBelow, getBlockBytes } from './block-details.ts';

/** Bounds the requests to an orderer that makes up config blocks. */
const configBlocksMax = 10_000;

/** Configs that were verified in this tab, by genesis hash and block number. */
const verified = new Map<string, ChannelConfig>();
const predecessors = new WeakMap<ChannelConfig, ChannelConfig>();

/** All configs up to a result of `followConfigs`, ascending. */
export function configsUpTo(newest: ChannelConfig): ChannelConfig[] {
  const configs = [newest];
  for (let next = predecessors.get(newest); next; next = predecessors.get(next)) configs.push(next);
  return configs.reverse();
}

/**
 * Finds the config blocks backwards from `number`, and verifies each one under the one before it. Their
 * sequence numbers show if one was left out. Throws an Error with the first fault.
 */
export async function followConfigs(
  genesis: { readonly hash: string; readonly config: ChannelConfig },
  number: number,
  signal: AbortSignal,
): Promise<ChannelConfig> {
  const keyOf = (block: number) => `${genesis.hash} ${block}`;
  verified.set(keyOf(0), genesis.config);
  const missing: number[] = [];
  let next = number;
  let config = verified.get(keyOf(next));
  while (config === undefined) {
    if (missing.push(next) > configBlocksMax)
      throw new Error('the chain has too many config blocks');
    next = await findConfigBelow(next, signal);
    config = verified.get(keyOf(next));
  }
  for (const blockNumber of missing.reverse()) {
    const audited = auditBlock(portableCrypto, config, await getBlockBytes(blockNumber, signal));
    if (typeof audited === 'string') throw new Error(audited);
    if (audited.head.config.block !== blockNumber)
      throw new Error(`block ${blockNumber} is not a config block`);
    predecessors.set(audited.head.config, config);
    config = audited.head.config;
    verified.set(keyOf(blockNumber), config);
  }
  return config;
}
